package main

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/examples/orders/internal/api"
	"github.com/onceberg/onceberg/runtime"
)

// stock is the initial quantity of each item.
const stock = 10

// shop stores the orders. It contains no retry handling.
type shop struct {
	mu     sync.Mutex
	orders []order // the ID is the index plus 1
}

type order struct {
	customer string
	body     api.Order
}

func (s *shop) functions() api.API {
	return api.API{CreateOrder: s.createOrder, GetOrder: s.getOrder, RepeatOrder: s.repeatOrder}
}

func (s *shop) createOrder(ctx context.Context, in api.CreateOrderInput) (*api.Order, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := int64(stock)
	for _, o := range s.orders {
		if o.body.Item == in.Body.Item {
			left -= o.body.GetQuantity()
		}
	}
	if in.Body.GetQuantity() > left {
		return nil, api.CreateOrderError409(api.Failure{Reason: "Too few items", InStock: &left})
	}

	id := int64(len(s.orders) + 1)
	in.Body.ID = &id
	in.Body.Shop = &in.XShop
	s.orders = append(s.orders, order{runtime.Principal(ctx), in.Body})
	return &in.Body, nil
}

func (s *shop) getOrder(ctx context.Context, in api.GetOrderInput) (*api.Order, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	exists := in.ID >= 1 && in.ID <= int64(len(s.orders))
	if !exists || s.orders[in.ID-1].customer != runtime.Principal(ctx) {
		return nil, api.GetOrderErrorDefault(http.StatusNotFound, api.Failure{Reason: "No such order"})
	}
	return new(s.orders[in.ID-1].body), nil
}

func (s *shop) repeatOrder(ctx context.Context, in api.RepeatOrderInput) error {
	first, err := s.getOrder(ctx, api.GetOrderInput(in))
	if err != nil {
		return err
	}
	second, err := s.createOrder(ctx, api.CreateOrderInput{XShop: *first.Shop, Body: *first})
	if err != nil {
		return err
	}
	runtime.SetHeader(ctx, "Location", fmt.Sprint("/orders/", *second.ID))
	return nil
}
