package main

import (
	"context"

	"github.com/onceberg/onceberg/metadata"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

func (s *server) createView(ctx context.Context, in catalog.CreateViewInput) (*catalog.LoadViewResult, error) {
	e := entry{kindView, joined(in.NamespaceLevels()), in.Body.Name}
	var view *metadata.View
	err := s.writeAndReserve(ctx, e, func(location string) (_ *metadata.File, err error) {
		view, err = metadata.CreateView(in.Body, location)
		if err != nil {
			return nil, err
		}
		return &view.File, nil
	})
	if err != nil {
		return nil, err
	}

	if err := s.setFile(ctx, e, &view.File); err != nil {
		return nil, err
	}
	return viewResult(view), nil
}

func (s *server) registerView(ctx context.Context, in catalog.RegisterViewInput) (*catalog.LoadViewResult, error) {
	e := entry{kindView, joined(in.NamespaceLevels()), in.Body.Name}
	if err := s.precheckName(ctx, e, false); err != nil {
		return nil, err
	}
	view, err := s.files.ParseView(ctx, in.Body.MetadataLocation)
	if err != nil {
		return nil, err
	}
	if err := s.reserveName(ctx, e, false); err != nil {
		return nil, err
	}

	if err := s.setFile(ctx, e, &view.File); err != nil {
		return nil, err
	}
	return viewResult(view), nil
}

func (s *server) loadView(ctx context.Context, in catalog.LoadViewInput) (*catalog.LoadViewResult, error) {
	view, err := s.findView(ctx, entry{kindView, joined(in.NamespaceLevels()), in.View})
	if err != nil {
		return nil, err
	}
	return viewResult(view), nil
}

func (s *server) replaceView(ctx context.Context, in catalog.ReplaceViewInput) (*catalog.LoadViewResult, error) {
	e := entry{kindView, joined(in.NamespaceLevels()), in.View}
	current, err := s.findView(ctx, e)
	if err != nil {
		return nil, err
	}
	next, err := current.Replace(ctx, in.Body)
	if err != nil {
		return nil, err
	}

	if next != current {
		if err := s.save(ctx, e, &next.File); err != nil {
			return nil, err
		}
	}
	return viewResult(next), nil
}

// findView returns a view or a 404. In a transaction, it locks the view.
func (s *server) findView(ctx context.Context, e entry) (*metadata.View, error) {
	location, err := s.findFile(ctx, e)
	if err != nil {
		return nil, err
	}
	return s.files.LoadView(ctx, location)
}

func viewResult(view *metadata.View) *catalog.LoadViewResult {
	return &catalog.LoadViewResult{Metadata: view.JSON(), MetadataLocation: view.FileLocation()}
}

func (s *server) listViews(ctx context.Context, in catalog.ListViewsInput) (*catalog.ListTablesResponse, error) {
	return s.list(ctx, kindView, joined(in.NamespaceLevels()), in.PageToken, in.PageSize)
}

func (s *server) viewExists(ctx context.Context, in catalog.ViewExistsInput) error {
	_, err := s.findFile(ctx, entry{kindView, joined(in.NamespaceLevels()), in.View})
	return err
}

func (s *server) renameView(ctx context.Context, in catalog.RenameViewInput) error {
	return s.rename(ctx, kindView, in.Body)
}

func (s *server) dropView(ctx context.Context, in catalog.DropViewInput) error {
	return s.drop(ctx, entry{kindView, joined(in.NamespaceLevels()), in.View})
}
