module libcluster.internal/acceptance/linearizable

go 1.27

require github.com/anishathalye/porcupine v1.0.2
