#include "show.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>
#include <utility>

#include "cluster/project_names.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "missing_object.hpp"

namespace cluster::app {
namespace {

struct ShowObjectOptions : ListOptions {
  std::string name;
};

std::string field_text(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  return value.empty() ? "" : dump_json(value);
}

Json rows_named(const ShownKind& kind, const Json& rows, const std::string& name) {
  Json found = Json::array();
  for (const std::string& key : kind.keys) {
    for (const Json& row : rows) {
      if (field_text(row.value(key, Json())) == name) found.push_back(row);
    }
    if (!found.empty()) break;
  }
  return found;
}

std::vector<std::string> names_of_rows(const ShownKind& kind, const Json& rows) {
  std::vector<std::string> names;
  for (const Json& row : rows) names.push_back(field_text(row.value(kind.keys.front(), Json())));
  return names;
}

Error no_such_object(const ShownKind& kind, const Json& rows, const std::string& name) {
  const std::vector<std::string> names = names_of_rows(kind, rows);
  std::string meant = nearest(name, names);
  for (const std::string& one : names) {
    if (kind.is_in_project && unqualified_name(one) == name) meant = one;
  }
  return missing_object(
      kind.noun, name,
      "no " + kind.noun + " " + name + (meant.empty() ? "" : "; did you mean " + meant + "?"));
}

}  // namespace

int show_object(const ShownKind& kind, const std::string& list, const std::string& name,
                bool as_json) {
  const Json all = parse_json(list);
  const Json rows = rows_named(kind, all, name);
  if (rows.empty()) return fail(no_such_object(kind, all, name));
  if (rows.size() > 1 && !kind.has_namesakes) {
    return fail({Errc::invalid_argument, fmt::format("{} is ambiguous; name one of {}", name,
                                                     fmt::join(names_of_rows(kind, rows), ", "))});
  }
  if (as_json) {
    print_json(kind.has_namesakes ? rows : rows.front());
    return 0;
  }
  for (const Json& row : rows) {
    if (&row != &rows.front()) std::puts("");
    Listing fields({Column{"field", "FIELD"}, Column{"value", "VALUE"}});
    for (const auto& [key, value] : row.items()) fields.add({key, field_text(value)});
    print(fields, false);
  }
  return 0;
}

void add_show(CliCommand kind, const ShownKind& shown, FetchList fetch) {
  add_partial_show(kind, shown,
                   [fetch = std::move(fetch)](const Client& client,
                                              const std::string& name) -> Result<ShownList> {
                     auto json = fetch(client, name);
                     if (!json) return std::move(json).error();
                     return ShownList{*std::move(json)};
                   });
}

void add_partial_show(CliCommand kind, const ShownKind& shown, FetchPartialList fetch) {
  const auto options = std::make_shared<ShowObjectOptions>();
  const auto run = [options, shown, fetch = std::move(fetch)] {
    const auto client = CliClient::open(options->client);
    if (!client) return fail(client.error());
    const std::string name = shown.is_in_project
                                 ? qualified_name((*client)->found().project, options->name)
                                 : options->name;
    // The prefix of a name wins over the client's project.
    const auto list = fetch(
        (*client)->with_project(std::string(shown.is_in_project ? project_of_name(name) : "")),
        name);
    if (!list) return fail(list.error());
    const int code = show_object(shown, list->json, name, options->json);
    return code == 0 && !list->is_complete ? 1 : code;
  };
  const CliCommand command = kind.add("show", "Show one " + shown.noun, run);
  command.option("name", options->name, fmt::format("Its {}", fmt::join(shown.keys, " or ")))
      .not_empty()
      .required();
  command.json(options->json);
  add_client(command, options->client);
}

}  // namespace cluster::app
