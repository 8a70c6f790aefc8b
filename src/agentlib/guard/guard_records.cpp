#include "agentlib/guard/guard_records.hpp"

#include <arpa/inet.h>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {
namespace {

bool is_numeric_address(const std::string& text) {
  in6_addr ignored{};
  return ::inet_pton(AF_INET, text.c_str(), &ignored) == 1 ||
         ::inet_pton(AF_INET6, text.c_str(), &ignored) == 1;
}

}  // namespace

std::string encode(const GuardSetup& setup) {
  std::string out;
  put_field(out, "nft", setup.nft);
  put_field(out, "mount", setup.mount);
  put_field(out, "tasks", setup.tasks);
  put_field(out, "agent", setup.agent);
  put_field(out, "bridge_range", setup.bridge_range);
  return out;
}

GuardSetup decode_guard_setup(std::string_view text) {
  GuardSetup setup;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == "nft") setup.nft = value;
    if (name == "mount") setup.mount = value;
    if (name == "tasks") setup.tasks = value;
    if (name == "agent") setup.agent = value;
    if (name == "bridge_range") setup.bridge_range = value;
  }
  return setup;
}

std::string encode(const GuardedTask& task) {
  std::string out;
  put_field(out, "name", task.name);
  put_field(out, "cgroup", task.cgroup);
  put_field(out, "cgroup_v1", task.cgroup_v1);
  for (const std::string& name : task.allow_from) put_field(out, "allow_from", name);
  for (const std::uint16_t port : task.ports) put_field(out, "port", std::to_string(port));
  return out;
}

GuardedTask decode_guarded_task(std::string_view text) {
  GuardedTask task;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == "name") task.name = value;
    if (name == "cgroup") task.cgroup = value;
    if (name == "cgroup_v1") task.cgroup_v1 = value;
    if (name == "allow_from") task.allow_from.emplace(value);
    if (std::uint16_t port = 0; name == "port" && parse_number(value, port)) {
      task.ports.insert(port);
    }
  }
  return task;
}

std::string encode(const GuardPlaces& places) {
  std::string out;
  for (const std::string& address : places.addresses) put_field(out, "address", address);
  for (const auto& [address, port] : places.ports) {
    put_field(out, "port", address + " " + std::to_string(port));
  }
  return out;
}

GuardPlaces decode_guard_places(std::string_view text) {
  GuardPlaces places;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    const std::size_t space = value.find(' ');
    const std::string address(value.substr(0, space));
    if (!is_numeric_address(address)) continue;
    if (name == "address") places.addresses.insert(address);
    if (std::uint16_t port = 0;
        name == "port" && space != value.npos && parse_number(value.substr(space + 1), port)) {
      places.ports.emplace(address, port);
    }
  }
  return places;
}

}  // namespace cluster::agentlib
