package main

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"net/http"
)

// httpBucket connects the starter to the test's bucket at this URL.
type httpBucket string

func (b httpBucket) Open(ctx context.Context, key string) (io.ReadCloser, int64, error) {
	content, err := b.send(ctx, http.MethodGet, key, nil)
	return io.NopCloser(bytes.NewReader(content)), int64(len(content)), err
}

func (b httpBucket) Create(ctx context.Context, key string, content []byte) error {
	_, err := b.send(ctx, http.MethodPut, key, content)
	return err
}

func (b httpBucket) Delete(ctx context.Context, key string) error {
	_, err := b.send(ctx, http.MethodDelete, key, nil)
	return err
}

func (b httpBucket) send(ctx context.Context, method, key string, content []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, string(b)+"/lake/"+key, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, fs.ErrNotExist
	}
	return io.ReadAll(response.Body)
}
