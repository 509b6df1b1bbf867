package recovery

import "sync"

// counter counts the requests in flight in this process, by ID.
type counter[ID comparable] struct {
	mu   sync.Mutex
	byID map[ID]int
}

// add adds n to the count for id and returns the new count.
func (c *counter[ID]) add(id ID, n int) (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil {
		c.byID = map[ID]int{}
	}
	count = c.byID[id] + n
	if count == 0 {
		delete(c.byID, id)
	} else {
		c.byID[id] = count
	}
	return count
}
