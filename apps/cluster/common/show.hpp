// `KINDS show NAME` prints all fields that `KINDS list --json` has for one object.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "text.hpp"

namespace cluster::app {

struct ShownKind {
  std::string noun;               // "schedule"
  std::vector<std::string> keys;  // These fields name an object. The first that matches counts.
  bool is_in_project = false;
  bool has_namesakes = false;  // A name may stand for several rows, so the JSON is a list.
};

// `list` is the JSON of all objects. Returns the exit code.
int show_object(const ShownKind&, const std::string& list, const std::string& name, bool as_json);

// `fetch` gets the name, and returns the JSON of a list that includes the object.
using FetchList = std::function<Result<std::string>(const Client&, const std::string& name)>;
void add_show(CliCommand kind, const ShownKind&, FetchList fetch);

// The command prints what an incomplete list has about the object, and then exits with 1.
struct ShownList {
  std::string json;
  bool is_complete = true;
};
using FetchPartialList = std::function<Result<ShownList>(const Client&, const std::string& name)>;
void add_partial_show(CliCommand kind, const ShownKind&, FetchPartialList fetch);

template <class Row>
Result<std::string> json_of_list(const Result<std::vector<Row>>& rows) {
  if (!rows) return rows.error();
  if constexpr (requires { list_of(*rows, wall_now()); }) {
    return list_of(*rows, wall_now()).json();
  } else if constexpr (requires { list_of(*rows); }) {
    return list_of(*rows).json();
  } else {
    return record_to_json(*rows);
  }
}

}  // namespace cluster::app
