#include "adapters/import/compose/compose_merge.hpp"

#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::compose {
namespace {

Json* mutable_field(Json& object, const char* name) {
  return field_in(object, name).is_null() ? nullptr : &object[name];
}

// Turns ["A=1", "B"] into {A: "1", B: `bare`}.
void expand_to_object(Json* value, const Json& bare = Json()) {
  if (value == nullptr || !value->is_array()) return;
  Json object = Json::object();
  for (const Json& item : *value) {
    if (!item.is_string()) return;
    const auto& text = item.get_ref<const std::string&>();
    const std::size_t equals = text.find('=');
    object[text.substr(0, equals)] = equals == text.npos ? bare : Json(text.substr(equals + 1));
  }
  *value = std::move(object);
}

void expand_to_field(Json& value, const char* name) {
  if (value.is_string()) value = Json{{name, value}};
}

void rebase_path(Json* path, const std::string& directory) {
  if (path == nullptr || !path->is_string() || is_remote_context(scalar_text(*path))) return;
  *path = joined_path(directory, scalar_text(*path));
}

// Expands "[SOURCE:]TARGET[:OPTIONS]".
void expand_mount(Json& mount) {
  if (!mount.is_string()) return;
  const std::vector<std::string> parts = split<std::string>(scalar_text(mount), ":");
  if (parts.size() > 3 ||
      std::ranges::any_of(parts, [](const std::string& one) { return one.empty(); }))
    return;
  mount = {{"type", "volume"}, {"target", parts[parts.size() == 1 ? 0 : 1]}};
  if (parts.size() == 1) return;
  mount["source"] = parts[0];
  if (parts[0].find_first_of("/.~") == 0) {
    mount["type"] = "bind";
    mount["bind"] = {{"create_host_path", true}};
  }
  if (parts.size() == 3 && std::ranges::count(split<std::string>(parts[2], ","), "ro") > 0)
    mount["read_only"] = true;
}

void expand_hosts(Json* hosts) {
  if (hosts == nullptr || !hosts->is_object()) return;
  Json list = Json::array();
  for (const auto& [name, addresses] : hosts->items()) {
    for (const Json& address : addresses) list.push_back(name + "=" + scalar_text(address));
  }
  *hosts = std::move(list);
}

void canonicalize_build(Json& build, const std::string& directory) {
  expand_to_field(build, "context");
  if (!build.is_object()) return;
  rebase_path(mutable_field(build, "context"), directory);
  for (const char* name : {"args", "labels", "additional_contexts"})
    expand_to_object(mutable_field(build, name));
  if (Json* contexts = mutable_field(build, "additional_contexts")) {
    for (Json& context : *contexts) rebase_path(&context, directory);
  }
}

void canonicalize_service(Json& service, const std::string& directory) {
  for (const char* name : {"environment", "labels", "networks", "sysctls"})
    expand_to_object(mutable_field(service, name));
  expand_to_object(mutable_field(service, "depends_on"), Json{{"condition", "service_started"}});
  if (Json* deploy = mutable_field(service, "deploy"))
    expand_to_object(mutable_field(*deploy, "labels"));
  expand_hosts(mutable_field(service, "extra_hosts"));
  for (const char* name : {"dns", "dns_search", "env_file", "tmpfs"}) {
    Json* value = mutable_field(service, name);
    if (value != nullptr && value->is_string()) *value = Json::array({*value});
  }
  if (Json* base = mutable_field(service, "extends")) expand_to_field(*base, "service");
  if (Json* build = mutable_field(service, "build")) canonicalize_build(*build, directory);
  const auto each = [&](const char* name, auto change) {
    if (!field_in(service, name).is_array()) return;
    for (Json& item : service[name]) change(item);
  };
  each("env_file", [&](Json& file) {
    expand_to_field(file, "path");
    rebase_path(mutable_field(file, "path"), directory);
  });
  each("volumes", [&](Json& mount) {
    expand_mount(mount);
    if (field_in(mount, "type") == "bind") rebase_path(mutable_field(mount, "source"), directory);
  });
  for (const char* name : {"secrets", "configs"})
    each(name, [](Json& use) { expand_to_field(use, "source"); });
}

// An item replaces an earlier one with the same key.
std::string merge_key(const Json& item) {
  const Json& target = field_in(item, "target");
  const bool is_mount = target.is_string() && !item.contains("published");
  if (is_mount) return joined_path(".", scalar_text(target));
  return item.contains("source") ? scalar_text(item["source"]) : printed(item);
}

Json merged_lists(const Json& base, const Json& own) {
  Json list = Json::array();
  std::map<std::string, std::size_t> positions;
  for (const Json* items : {&base, &own}) {
    for (const Json& item : *items) {
      const std::size_t position = positions.emplace(merge_key(item), list.size()).first->second;
      list[position] = item;
    }
  }
  return list;
}

}  // namespace

std::string joined_path(const std::string& directory, const std::string& path) {
  if (path.starts_with('~')) return path;
  const std::string whole = path.starts_with('/') ? path : directory + "/" + path;
  const bool is_absolute = whole.starts_with('/');
  std::vector<std::string> steps;
  for (std::string& step : split<std::string>(whole, "/")) {
    if (step == ".." && !steps.empty() && steps.back() != "..") {
      steps.pop_back();
    } else if (!step.empty() && step != "." && (step != ".." || !is_absolute)) {
      steps.push_back(std::move(step));
    }
  }
  if (steps.empty()) return is_absolute ? "/" : ".";
  return fmt::format("{}{}", is_absolute ? "/" : "", fmt::join(steps, "/"));
}

bool is_remote_context(std::string_view text) {
  return text.find("://") != text.npos || text.starts_with("git@") || text.starts_with("service:");
}

std::string scalar_text(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  if (value.is_null() || value.is_structured()) return {};
  if (!value.is_number_float()) return printed(value);
  const double number = value.get<double>();
  const bool is_fixed = number == 0 || (std::abs(number) >= 1e-4 && std::abs(number) < 1e6);
  std::array<char, 32> text{};
  return {text.data(),
          std::to_chars(text.data(), text.data() + text.size(), number,
                        is_fixed ? std::chars_format::fixed : std::chars_format::scientific)
              .ptr};
}

void canonicalize(Json& file, const std::string& directory) {
  if (Json* services = mutable_field(file, "services")) {
    for (Json& service : *services) canonicalize_service(service, directory);
  }
  for (const char* kind : {"secrets", "configs"}) {
    if (Json* values = mutable_field(file, kind)) {
      for (Json& value : *values) rebase_path(mutable_field(value, "file"), directory);
    }
  }
}

Json merged(Json base, const Json& own, const Document& document, const std::string& place) {
  if (own.is_array() && base.is_array()) return merged_lists(base, own);
  if (own.is_null() && base.is_structured()) return base;
  if (!own.is_object()) return own;
  if (!base.is_object()) base = Json::object();
  // Resolving `extends` has already removed the fields with this tag from `own`.
  for (auto field = base.begin(); field != base.end();) {
    const bool is_reset = document.tag_of(pointer(place, field.key())) == "!reset";
    field = is_reset ? base.erase(field) : std::next(field);
  }
  for (const auto& [name, value] : own.items()) {
    const std::string at = pointer(place, name);
    const std::string_view tag = document.tag_of(at);
    const bool is_command =
        (name == "command" || name == "entrypoint" || name == "test") && !value.is_object();
    if (tag == "!override" || is_command) base.erase(name);
    if (tag == "!reset") continue;
    Json& slot = base[name];
    slot = merged(std::exchange(slot, Json()), value, document, at);
  }
  return base;
}

}  // namespace cluster::importing::compose
