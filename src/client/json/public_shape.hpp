// Defines `public_shape` for the two sources that have the generated descriptions of records.
#pragma once

#include "client/json/api_types.hpp"
#include "cluster/client/json.hpp"

template <class Record>
const cluster::Shape& cluster::cluster_detail::public_shape() {
  return client_json::type_of<Record>();
}
