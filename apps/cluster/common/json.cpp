#include "json.hpp"

#include <cstdio>

namespace cluster::app {

Json parse_json(std::string_view text) {
  return Json::parse(text.begin(), text.end(), nullptr, false);
}

std::string dump_json(const Json& json, int indent) {
  return json.dump(indent, ' ', false, Json::error_handler_t::replace);
}

void print_json(const Json& json) { std::printf("%s\n", dump_json(json, 2).c_str()); }

}  // namespace cluster::app
