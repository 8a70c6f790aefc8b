// Requests about node pools, on the admin lane (admin_body.hpp). They are encoded as JSON.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/pool.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is PoolRows.
struct GetPools {
  std::string name{};  // Empty: all pools.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetPools&, const GetPools&) = default;
};

enum class PoolAction : std::uint8_t {
  set = 0,
  remove = 1,
  pause = 2,
  resume = 3,
  drain = 4,           // Adds the attribute `subject` to `PoolInfo::drained`.
  activate = 5,        // Removes it from there.
  remove_machine = 6,  // `subject` is the machine's id.
};
// The response is Done.
struct ChangePoolRequest {
  PoolAction action = PoolAction::set;
  PoolSpec pool{};  // Only `set` reads more than its name.
  std::string subject{};
  bool is_forced = false;
  CLUSTER_FIELDS(action, pool, subject, is_forced)
  friend bool operator==(const ChangePoolRequest&, const ChangePoolRequest&) = default;
};

struct PoolRows {
  std::vector<PoolInfo> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const PoolRows&, const PoolRows&) = default;
};

// The reasons of machines name jobs of all roles.
inline RequestDescriptor descriptor_of(const GetPools&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET pools", .call = "pools", .summary = "List node pools with their machines"},
      {.http = "GET pools/{name}", .call = "pool", .summary = "Describe a node pool"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_cluster(Right::view, "list pools"),
          .routes = {"Node pools", routes}};
}

inline RequestDescriptor descriptor_of(const ChangePoolRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST pools",
                                            .call = "set_pool",
                                            .summary = "Create or replace a node pool",
                                            .note = "It also needs the right `members`."},
                                           {.http = "POST pools/{name}/pause",
                                            .call = "pause_pool",
                                            .summary = "Stop adding and removing machines"},
                                           {.http = "POST pools/{name}/resume",
                                            .call = "resume_pool",
                                            .summary = "Add and remove machines again"},
                                           {.http = "POST pools/{name}/remove",
                                            .call = "remove_pool",
                                            .summary = "Drain and delete all machines of a pool",
                                            .options = "force"},
                                           {.http = "POST pools/{name}/machines/{machine}/remove",
                                            .call = "remove_pool_machine",
                                            .summary = "Drain and delete one machine",
                                            .options = "force"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::agents),
          .row = {RowTable::documents, pool_document<PoolRecord>(request.pool.name)},
          .routes = {"Node pools", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using PoolRequests =
    NamedTypes<Named<"getPools", GetPools>, Named<"changePool", ChangePoolRequest>>;
using PoolAnswers = NamedTypes<JsonAnswer<"pools", PoolRows>>;
template <In<PoolRequests, PoolAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::PoolAction> {
  static constexpr std::array<std::string_view, 7> all{
      "set", "remove", "pause", "resume", "drain", "activate", "remove_machine"};
};
