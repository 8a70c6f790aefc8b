// The protocols for clients: HTTP as used by ccache, and memcached's text protocol, on the same
// address. Both share their keys: GET /ab/cd returns what `set ab/cd` stored.
#pragma once

#include "cache.hpp"
#include "socket.hpp"

// Answers all requests until the connection ends.
void serve(Connection& client, Cache& cache);
