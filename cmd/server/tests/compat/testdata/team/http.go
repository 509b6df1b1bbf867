//go:build http

package team

import "example.com/team/catalog"

var newHandler = catalog.Handler
