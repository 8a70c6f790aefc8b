// Determines how the empty directory of a master without a join token of the CA becomes a member's.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text/parse.hpp"
#include "cluster/credentials.hpp"
#include "cluster/formation.hpp"
#include "cluster/members.hpp"
#include "cluster/node_setup.hpp"
#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster::node {
namespace {

// Reads a founder's three options, which must be given together.
Result<void> read_founding(const FoundingValues& founding, LogOptions& log) {
  std::string missing;
  auto need = [&](bool is_given, const char* name) {
    if (!is_given) missing += (missing.empty() ? "" : ", ") + std::string(name);
  };
  need(founding.id != 0, "--id");
  need(!founding.members.empty(), "--members");
  need(!founding.cluster_id.empty(), "--cluster-id");
  if (!missing.empty()) {
    return Error{Errc::invalid_argument,
                 missing +
                     " missing: a founder needs --id, --members and --cluster-id (`cluster "
                     "init` prints them), and a directory that is a member needs none of them"};
  }
  auto members = parse_members("--members", founding.members);
  if (!members) return std::move(members).error();
  log.self = NodeId(founding.id);
  log.members = *std::move(members);
  bool is_member = std::any_of(log.members.begin(), log.members.end(),
                               [&](const Peer& peer) { return peer.id == log.self; });
  if (!is_member) {
    return Error{Errc::invalid_argument,
                 fmt::format("--id {} is not among --members {}", founding.id, founding.members)};
  }
  auto cluster = parse_cluster_uid(founding.cluster_id);
  if (!cluster) {
    return Error{Errc::invalid_argument, "--cluster-id: " + cluster.error().context};
  }
  log.cluster = *cluster;
  return {};
}

// Returns how an empty directory becomes a member's if masters find each other, else none.
Result<Formation> formation_of(const FoundingValues& founding, const std::string& listen) {
  const bool is_told = founding.id != 0 || !founding.members.empty() ||
                       !founding.cluster_id.empty() || !founding.join.empty();
  const bool is_given =
      founding.expect != 0 || !founding.discover.empty() || !founding.secret_file.empty();
  if (!is_given) return Formation{};
  if (is_told) {
    return wrong_settings(
        "--expect is for masters that find each other: leave out --id, --members, --cluster-id and "
        "--join");
  }
  std::string missing;
  auto need = [&](bool is_there, const char* name) {
    if (!is_there) missing += (missing.empty() ? "" : ", ") + std::string(name);
  };
  need(founding.expect != 0, "--expect");
  need(!founding.discover.empty(), "--discover");
  need(!founding.secret_file.empty(), "--secret-file");
  need(!listen.empty(), "--listen");
  if (!missing.empty()) {
    return wrong_settings(
        missing +
        " missing: masters that find each other need --expect, --discover, --secret-file "
        "and --listen, the same on all machines but for the address");
  }
  auto discovery = Discovery::parse(founding.discover);
  if (!discovery) return wrong_settings("--discover: " + discovery.error().context);
  auto secret = read_secret_file(founding.secret_file);
  if (!secret) return wrong_settings("--secret-file: " + secret.error().context);
  return Formation::expect(founding.expect, *std::move(discovery), *std::move(secret));
}

}  // namespace

Result<std::vector<Peer>> parse_members(const std::string& option, std::string_view text) {
  std::vector<Peer> members;
  for (const std::string_view entry : split(text, ",")) {
    auto wrong = [&](const std::string& what) {
      return Error{Errc::invalid_argument,
                   fmt::format("{}: '{}': {}; write ID=HOST:PORT", option, entry, what)};
    };
    auto equals = entry.find('=');
    if (equals == std::string_view::npos) return wrong("the id is missing");
    const std::uint64_t id = to_number<std::uint64_t>(entry.substr(0, equals)).value_or(0);
    if (id == 0) return wrong("an id is a number from 1 on");
    auto endpoint = parse_endpoint(entry.substr(equals + 1));
    if (!endpoint) return Error{Errc::invalid_argument, option + ": " + endpoint.error().context};
    if (endpoint->port == 0) return wrong("a member's port cannot be 0");
    for (const Peer& other : members) {
      if (other.id.value() == id) return wrong("the id is there twice");
      if (other.endpoint == *endpoint) return wrong("the address is there twice");
    }
    members.push_back({.id = NodeId(id), .endpoint = *std::move(endpoint)});
  }
  return members;
}

Result<void> configure_founding(const SettingValues& values, NodeOptions& node) {
  const FoundingValues& founding = values.founding;
  bool is_founder = founding.id != 0 || !founding.members.empty() || !founding.cluster_id.empty();
  if (!founding.join.empty()) {
    if (is_founder) {
      return Error{Errc::invalid_argument,
                   "--join is a newcomer's, and --id, --members and --cluster-id are a founder's: "
                   "the token says all of that; leave them out"};
    }
    auto token = parse_join_token(founding.join);
    if (!token) return Error{Errc::invalid_argument, "--join: " + token.error().context};
    if (values.listen.empty()) {
      return Error{
          Errc::invalid_argument,
          "--join needs --listen HOST:PORT: the address that was given to `cluster members "
          "add`"};
    }
    node.log.join = founding.join;
  } else if (is_founder) {
    if (auto read = read_founding(founding, node.log); !read) return std::move(read).error();
  }
  auto formation = formation_of(founding, values.listen);
  if (!formation) return std::move(formation).error();
  const bool is_told = is_founder || !founding.join.empty() || *formation;
  const auto known = NodeDirectory::inspect(node.directory);  // The node reports its errors.
  if (!is_told && known && known->is_new && !Credentials::exist_in(node.directory)) {
    return Error{Errc::invalid_argument,
                 node.directory +
                     " is no master's directory yet: give --expect, --discover, --secret-file and "
                     "--listen to find the others, --join TOKEN to join them, or a founder's words "
                     "as `cluster init` prints them"};
  }
  node.formation = *std::move(formation);
  const std::size_t founders = founding.expect != 0 || !known ? founding.expect : known->founders;
  if (founders != 0) node.members.voters = founders;
  return {};
}

}  // namespace cluster::node
