package entry

// routerErrors has a function for each adapter that the program links.
var routerErrors []func(error) (status int, message string)

// AddRouterErrors makes the errors of a router known to RouterStatus. An adapter calls it in its init function,
// because package runtime must import no router.
func AddRouterErrors(statusOf func(error) (status int, message string)) {
	routerErrors = append(routerErrors, statusOf)
}

// RouterStatus returns the status and the message of a router's error, such as an *echo.HTTPError.
// The status is zero for any other error.
func RouterStatus(err error) (status int, message string) {
	for _, statusOf := range routerErrors {
		if status, message = statusOf(err); status != 0 {
			break
		}
	}
	return status, message
}
