package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// loadSettings reads the settings from the file, the environment and the command's flags. It prints
// their warnings even if they conflict, because a lost setting may be the cause.
func loadSettings(cmd *cobra.Command, file configFlag) (*settings.Settings, error) {
	s, err := settings.Load(settings.Sources{File: file.path, Environ: os.Environ(), Flags: cmd.Flags()})
	if s == nil {
		return nil, err
	}
	log := logging.NewStartup(s, cmd.ErrOrStderr())
	for _, warning := range s.Warnings() {
		if cmd.Name() == "config" { // the only command without a log
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		} else {
			log.Warn(warning)
		}
	}
	return s, err
}

// configFlag is the value of --config. It rejects an empty or second path, which would silently drop
// settings such as the database and the access rules.
type configFlag struct{ path string }

func (f *configFlag) String() string { return f.path }
func (f *configFlag) Type() string   { return "string" }

func (f *configFlag) Set(path string) error {
	if path == "" {
		return errors.New("the path is empty; name a file, or omit the flag")
	}
	if f.path != "" && f.path != path {
		return errors.New("only one file is read; merge it with " + f.path)
	}
	f.path = path
	return nil
}
