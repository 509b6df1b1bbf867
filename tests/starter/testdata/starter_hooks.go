package main

import (
	"database/sql/driver"
	"errors"
	"net/http"
	"os"

	"modernc.org/sqlite"
)

// TestReadmeGeneratedServer adds this file to a server of "gen init". It sets two users, and defines the SQL
// function with which a trigger reports each commit to the test. The test can delay the commit or let it fail.
func init() {
	observer := os.Getenv("OBSERVER")
	if observer == "" {
		return
	}
	users["token-of-first"], users["token-of-second"] = "first", "second"
	sqlite.MustRegisterScalarFunction("report_commit", 0, func(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) {
		response, err := http.Post(observer, "", nil)
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return nil, errors.New(response.Status)
		}
		return true, nil
	})
}
