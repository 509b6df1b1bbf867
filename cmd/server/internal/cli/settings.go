package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/cmd/server/settings"
)

// loadSettings reads the settings from the file, the environment and the command's flags. It prints
// their warnings even if they conflict, because a lost setting may be the cause.
func loadSettings(cmd *cobra.Command, file configFlag) (*settings.Settings, error) {
	s, err := settings.Load(settings.Sources{File: file.path, Environ: os.Environ(), Flags: cmd.Flags()})
	if s == nil {
		return nil, err
	}
	log := logging.NewStartup(s, cmd.ErrOrStderr())
	for _, warning := range append(file.warnings(), s.Warnings()...) {
		if cmd.Name() == "config" { // the only command without a log
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		} else {
			log.Warn(warning)
		}
	}
	return s, err
}

// configFlag is the value of --config. The last path wins.
type configFlag struct {
	path  string
	given []string
}

func (f *configFlag) String() string { return f.path }
func (f *configFlag) Type() string   { return "string" }

func (f *configFlag) Set(path string) error {
	f.path = path
	f.given = append(f.given, path)
	return nil
}

func (f *configFlag) warnings() []string {
	for _, path := range f.given {
		switch {
		case f.path == "":
			return []string{"--config is empty, so no configuration file is read"}
		case path != "" && path != f.path:
			return []string{"--config is repeated, and only " + f.path + " is read; merge the files"}
		}
	}
	return nil
}
