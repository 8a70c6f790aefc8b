package cluster

// Ptr returns a pointer to a copy of the value.
func Ptr[T any](value T) *T { return &value }

// Resources are amounts, ranges and sets: {"cpus": 0.5, "mem": 64, "ports": "[80-89]", "racks":
// "{a,b}"}. mem and disk are in MiB. The amounts in results are float64.
type Resources map[string]any

// Amount returns 0 if the resource is missing, a range or a set.
func (r Resources) Amount(name string) float64 {
	if whole, isWhole := r[name].(int); isWhole {
		return float64(whole)
	}
	amount, _ := r[name].(float64)
	return amount
}
