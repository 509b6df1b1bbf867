package settings_test

import (
	"maps"
	"strings"
	"testing"
)

func TestPropertiesWithCommas(t *testing.T) {
	t.Parallel()
	const key = `{"type": "service_account", "private_key": "a+b==\n","uri":"https://h/?a=b"}`
	for _, c := range []struct{ file, flag, want string }{
		{flag: "secret=a,b,,c,s3.region=eu", want: "a,b,,c"},
		{flag: "secret=" + key + ", s3.region=eu", want: key},
		{flag: `{"secret": "a,b=c,", "s3.region": "eu"}`, want: "a,b=c,"},
		{file: "catalog:\n  io:\n    - 'secret=" + key + "'\n    - s3.region=eu", want: key},
		{file: "catalog:\n  io:\n    secret: a,b=c\n    s3.region: eu", want: "a,b=c"},
		{file: "catalog.io: {secret: true, s3.region: eu}", want: "true"},
	} {
		var args []string
		if c.flag != "" {
			args = []string{"--catalog.io=" + c.flag}
		}
		if got := mustLoad(t, c.file, nil, args).Catalog.IO; !maps.Equal(got, map[string]string{"secret": c.want, "s3.region": "eu"}) {
			t.Errorf("%s%s: catalog.io = %q, want secret=%q and s3.region=eu", c.file, c.flag, got, c.want)
		}
	}
	for _, text := range []string{"'a=s3cr3t,'", "'a=s3cr3t,s3.region'", "'a=s3cr3t,s3.region:eu'", `'{"a":"s3cr3t"'`, "{s3: {key: s3cr3t}}", "{a: }"} {
		_, err := load(t, "catalog.io: "+text, nil, nil)
		if err == nil || !strings.Contains(err.Error(), "catalog.io") || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("load with %s = %v, want an error that names catalog.io but not the secret", text, err)
		}
	}
}
