// The Petstore is the oapi-codegen service that docs/library/existing-server.md protects. That page
// generates the missing types and adds main.go, so the directory's underscore hides it from the go
// command. Its passwords and tokens are only stand-ins.
package main

import (
	"crypto/rand"
	"database/sql"

	"github.com/labstack/echo/v4"
)

var users = map[string]string{"Bearer alice-old": "alice", "Bearer alice-new": "alice", "Bearer bob": "bob"}

func openDatabase() (*sql.DB, error) {
	db, err := sql.Open("sqlite", "file:pets.db?_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL)&_txlock=immediate")
	if err != nil {
		return nil, err
	}
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS users (name); CREATE TABLE IF NOT EXISTS pets (name)"); err != nil {
		return nil, err
	}
	return db, nil
}

type petstore struct{ db *sql.DB }

func (s *petstore) SignUp(c echo.Context) error {
	var user User
	if err := c.Bind(&user); err != nil {
		return err
	}
	var id int
	row := s.db.QueryRowContext(c.Request().Context(), "INSERT INTO users VALUES (?) RETURNING rowid", user.Name)
	if err := row.Scan(&id); err != nil {
		return err
	}
	return c.JSON(201, echo.Map{"id": id, "token": rand.Text()})
}

func (s *petstore) LogIn(c echo.Context) error {
	return c.JSON(201, echo.Map{"token": rand.Text()})
}

func (s *petstore) AddPet(c echo.Context) error {
	var pet Pet
	if err := c.Bind(&pet); err != nil {
		return err
	}
	row := s.db.QueryRowContext(c.Request().Context(), "INSERT INTO pets VALUES (?) RETURNING rowid", pet.Name)
	if err := row.Scan(&pet.Id); err != nil {
		return err
	}
	return c.JSON(201, pet)
}
