package matrix

import (
	"context"
	"time"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// api adapts the model catalog to the generated handlers.
func (n *node) api() generated.API {
	return generated.API{
		CreateNamespace: func(ctx context.Context, in generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
			return asModel[generated.CreateNamespaceResponse](n.invoke(ctx, "createNamespace", "", toJSON(in.Body)))
		},
		LoadNamespaceMetadata: func(ctx context.Context, in generated.LoadNamespaceMetadataInput) (*generated.GetNamespaceResponse, error) {
			return asModel[generated.GetNamespaceResponse](n.invoke(ctx, "loadNamespace", in.Namespace, nil))
		},
		DropNamespace: func(ctx context.Context, in generated.DropNamespaceInput) error {
			return asError(n.invoke(ctx, "dropNamespace", in.Namespace, nil))
		},
		UpdateProperties: func(ctx context.Context, in generated.UpdatePropertiesInput) (*generated.UpdateNamespacePropertiesResponse, error) {
			return asModel[generated.UpdateNamespacePropertiesResponse](n.invoke(ctx, "updateProperties", in.Namespace, toJSON(in.Body)))
		},
		CreateTable: func(ctx context.Context, in generated.CreateTableInput) (*generated.LoadTableResult, error) {
			return asModel[generated.LoadTableResult](n.invoke(ctx, "createTable", "", toJSON(in.Body)))
		},
		RegisterTable: func(ctx context.Context, in generated.RegisterTableInput) (*generated.LoadTableResult, error) {
			return asModel[generated.LoadTableResult](n.invoke(ctx, "registerTable", "", toJSON(in.Body)))
		},
		LoadTable: func(ctx context.Context, in generated.LoadTableInput) (*generated.LoadTableResult, error) {
			return asModel[generated.LoadTableResult](n.invoke(ctx, "loadTable", in.Table, nil))
		},
		UpdateTable: func(ctx context.Context, in generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			return asModel[generated.CommitTableResponse](n.invoke(ctx, "updateTable", in.Table, toJSON(in.Body)))
		},
		DropTable: func(ctx context.Context, in generated.DropTableInput) error {
			return asError(n.invoke(ctx, "dropTable", in.Table, nil))
		},
		UnregisterTable: func(ctx context.Context, in generated.UnregisterTableInput) (*generated.UnregisterTableResult, error) {
			return asModel[generated.UnregisterTableResult](n.invoke(ctx, "unregisterTable", in.Table, nil))
		},
		RenameTable: func(ctx context.Context, in generated.RenameTableInput) error {
			return asError(n.invoke(ctx, "renameTable", "", toJSON(in.Body)))
		},
		CommitTransaction: func(ctx context.Context, in generated.CommitTransactionInput) error {
			return asError(n.invoke(ctx, "commitTransaction", "", toJSON(in.Body)))
		},
		CreateView: func(ctx context.Context, in generated.CreateViewInput) (*generated.LoadViewResult, error) {
			return asModel[generated.LoadViewResult](n.invoke(ctx, "createView", "", toJSON(in.Body)))
		},
		RegisterView: func(ctx context.Context, in generated.RegisterViewInput) (*generated.LoadViewResult, error) {
			return asModel[generated.LoadViewResult](n.invoke(ctx, "registerView", "", toJSON(in.Body)))
		},
		LoadView: func(ctx context.Context, in generated.LoadViewInput) (*generated.LoadViewResult, error) {
			return asModel[generated.LoadViewResult](n.invoke(ctx, "loadView", in.View, nil))
		},
		ReplaceView: func(ctx context.Context, in generated.ReplaceViewInput) (*generated.LoadViewResult, error) {
			return asModel[generated.LoadViewResult](n.invoke(ctx, "replaceView", in.View, toJSON(in.Body)))
		},
		DropView: func(ctx context.Context, in generated.DropViewInput) error {
			return asError(n.invoke(ctx, "dropView", in.View, nil))
		},
		RenameView: func(ctx context.Context, in generated.RenameViewInput) error {
			return asError(n.invoke(ctx, "renameView", "", toJSON(in.Body)))
		},
	}
}

func (n *node) invoke(ctx context.Context, operation, name string, body []byte) (string, error) {
	return n.call(ctx, call{routes[operation], name, runtime.RequestHeader(ctx, "Authorization"), body, runtime.RequestHeader(ctx, requestIDHeader)})
}

// call returns the body of a successful reply, or the error that an application would return.
func (n *node) call(ctx context.Context, in call) (string, error) {
	result := n.world.Load().handle(ctx, n, in, runtime.RequestHeader(ctx, "Idempotency-Key"))
	switch {
	case result.status == 0:
		return "", ctx.Err()
	case result.status < 300:
		return result.body, nil
	}
	err := runtime.Errorf(result.status, result.errorType, catalogErrorMessage)
	if result.retryAfter {
		err.RetryAfter = time.Second
	}
	return "", err
}

func asModel[T any](body string, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	return fromJSON[*T]([]byte(body)), nil
}

func asError(_ string, err error) error { return err }
