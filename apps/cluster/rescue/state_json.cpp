#include "state_json.hpp"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "base/text/json_text.hpp"
#include "key_text.hpp"
#include "master/state/difference.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

std::string digest_text(const std::array<std::uint64_t, 2>& digest) {
  return fmt::format("{:016x}{:016x}", digest[0], digest[1]);
}

template <class Rows>
Json rows_of(const Rows& rows) {
  Json list = Json::array();
  for_each_row(rows, [&](const auto& row) { list.push_back(json_of(row)); });
  return list;
}

class Differences {
 public:
  explicit Differences(std::vector<RowDifference>& out) : out_(out) {}

  // Both tables are sorted by their keys.
  template <class Rows, class Name>
  void compare(const std::string& table, const Rows& before, const Rows& after, Name name) {
    auto old = before.begin();
    auto now = after.begin();
    while (old != before.end() || now != after.end()) {
      const bool has_old = old != before.end();
      const bool has_now = now != after.end();
      if (has_old && (!has_now || old->first < now->first)) {
        out_.push_back({table, name(old->second), json_of(old->second), {}});
        ++old;
      } else if (has_now && (!has_old || now->first < old->first)) {
        out_.push_back({table, name(now->second), {}, json_of(now->second)});
        ++now;
      } else {
        if (!(old->second == now->second)) {
          out_.push_back({table, name(now->second), json_of(old->second), json_of(now->second)});
        }
        ++old;
        ++now;
      }
    }
  }

 private:
  std::vector<RowDifference>& out_;
};

template <class Row>
const RowTable<Row>& by_key(const RowTable<Row>& table) {
  return table;
}

// An id may appear more than once in the history, so the launch time is part of the key.
auto by_key(const TaskHistory& history) {
  std::map<std::pair<TaskKey, WallTime>, TaskRecord> rows;
  for (const TaskRecord& task : history) rows[{task.key, task.launched_at}] = task;
  return rows;
}

std::map<std::uint64_t, AuditRecord> by_key(const AuditTrail& trail) {
  std::map<std::uint64_t, AuditRecord> rows;
  for (const AuditRecord& row : trail) rows[row.position] = row;
  return rows;
}

// A row of the keys' state. The record does not contain its name.
struct Row {
  std::string name;
  Json json;
  friend bool operator==(const Row&, const Row&) = default;
  friend Json json_of(const Row& row) { return row.json; }
};

using KeyRows = std::map<std::pair<std::string, std::string>, Row>;

// Sorted by namespace and key.
KeyRows key_rows(const registry::KeysState& keys) {
  KeyRows rows;
  keys.each_space([&](const registry::KeySpace& space) {
    if (space.is_removed) return;
    for (auto at = space.live.begin(); !at.at_end(); at.next()) {
      const KeyValue one = (*at)->to_key_value();
      Json json = app::json_of(one);
      if (!space.name.empty()) set_bytes(json, "namespace", space.name);
      rows[{space.name, one.key}] = {
          .name = (space.name.empty() ? "" : word_of(space.name) + " ") + word_of(one.key),
          .json = std::move(json)};
    }
  });
  return rows;
}

KeyRows lease_rows(const registry::KeysState& keys) {
  KeyRows rows;
  for (const auto& [id, lease] : keys.leases()) {
    const std::string name = lease_text(id);
    rows[{"", name}] = {.name = name,
                        .json = {{"id", name},
                                 {"ttl", to_text(lease.ttl)},
                                 {"renewals", lease.renewals},
                                 {"keys", lease.keys.size()}}};
  }
  return rows;
}

Json keys_json(const registry::KeysState& keys) {
  Json spaces = Json::array();
  for (const NamespaceInfo& space : keys.namespaces()) {
    Json json;
    set_bytes(json, "name", space.name);
    json["keys"] = space.used.keys;
    json["bytes"] = space.used.bytes;
    json["keys_max"] = space.quota.keys;
    json["bytes_max"] = space.quota.bytes;
    spaces.push_back(std::move(json));
  }
  return {{"revision", keys.revision().value()},
          {"compacted", keys.compacted().value()},
          {"namespaces", std::move(spaces)},
          {"keys", rows_of(key_rows(keys))},
          {"leases", rows_of(lease_rows(keys))}};
}

std::string short_text(const Json& value) {
  return value.is_string() ? value.get<std::string>() : printed(value);
}

}  // namespace

Json json_of(const registry::SharedState& both) {
  const ClusterState& state = both.cluster;
  Json json = {{"applied", both.applied().value()},
               {"digest", digest_text(both.digest())},
               {"cluster", to_hex(state.cluster())},
               {"frameworks_made", state.frameworks_made()}};
  for_each_table([&](const TableInfo& info,
                     const auto& table) { json[std::string(info.name)] = rows_of(table); },
                 state.tables());
  if (both.keys.applied()) json["keys"] = keys_json(both.keys);
  return json;
}

std::vector<RowDifference> difference(const registry::SharedState& both_before,
                                      const registry::SharedState& both_after) {
  const ClusterState& before = both_before.cluster;
  const ClusterState& after = both_after.cluster;
  std::vector<RowDifference> changes;
  Differences all(changes);
  for_each_table(
      [&](const TableInfo& info, const auto& old, const auto& now) {
        all.compare(std::string(info.name), by_key(old), by_key(now),
                    [](const auto& row) { return registry::key_text(row); });
      },
      before.tables(), after.tables());
  const auto name = [](const Row& row) { return row.name; };
  all.compare("keys", key_rows(both_before.keys), key_rows(both_after.keys), name);
  all.compare("leases", lease_rows(both_before.keys), lease_rows(both_after.keys), name);
  return changes;
}

Json json_of(const RowDifference& change) {
  Json json = {{"table", change.table}, {"row", change.row}};
  if (!change.before.is_null()) json["before"] = change.before;
  if (!change.after.is_null()) json["after"] = change.after;
  return json;
}

std::string text_of(const RowDifference& change) {
  const bool is_new = change.before.is_null();
  const bool is_gone = change.after.is_null();
  std::string text = is_new ? "+ " : is_gone ? "- " : "~ ";
  text += change.table + " " + change.row;
  if (is_new || is_gone) {
    // Rows without a state are shown completely.
    Json row = is_new ? change.after : change.before;
    row.erase("service");  // The `value` of its document is enough.
    return text + ": " + (row.contains("state") ? short_text(row["state"]) : printed(row));
  }
  std::string parts;
  for (const auto& [name, now] : change.after.items()) {
    const Json old = change.before.contains(name) ? change.before[name] : Json();
    const bool is_service = name == "service" && now.is_structured();  // `value` has changed, too.
    if (old == now || is_service) continue;
    parts += (parts.empty() ? ": " : ", ") + name;
    // Nested values, such as the many tasks of a job, are shown only in JSON.
    if (!now.is_structured()) parts += " " + short_text(old) + " -> " + short_text(now);
  }
  return text + parts;
}

}  // namespace cluster::app
