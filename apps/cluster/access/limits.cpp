// `cluster limits`: lists the cluster's limits, and changes the shares that teams have of them.
#include "access/limits.hpp"

#include <cstdint>
#include <cstdio>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct LimitsCommand : ListOptions {
  std::string team;
  std::vector<std::string> shares;
  ChangeOptions change;
};

Cell limit_cell(std::optional<std::uint64_t> amount) {
  return amount ? Cell::number(static_cast<std::int64_t>(*amount)) : Cell::none();
}

void print_cluster_limits(const std::vector<LimitInfo>& limits) {
  Listing table({{"name", "NAME"},
                 {"used", "USED"},
                 {"limit", "LIMIT"},
                 {"share", "EACH TEAM"},
                 {"description", "COUNTS"}});
  for (const LimitInfo& one : limits) {
    table.add({one.name, limit_cell(one.used), limit_cell(one.limit),
               one.share > 0 ? limit_cell(one.share) : Cell(std::string(word_of(one.sharing))),
               one.description});
  }
  print(table, false);
}

int print_limit_list(const Client& client, const LimitsCommand& options) {
  const auto list = client.project_api().limits({.team = options.team}).get();
  if (!list) return fail(list.error());
  if (options.json) {
    std::puts(record_to_json(*list, 2).c_str());
    return 0;
  }
  if (options.team.empty()) print_cluster_limits(list->limits);
  if (list->shares.empty()) return 0;
  if (options.team.empty()) std::puts("");
  print_team_shares(list->shares);
  return 0;
}

Result<ShareChange> share_change_of(const LimitsCommand& options) {
  ShareChange change{.team = options.team};
  for (const std::string& word : options.shares) {
    const std::size_t equals = word.find('=');
    const std::string value = equals == word.npos ? "" : word.substr(equals + 1);
    const auto amount = parse_whole_number(value, 0, std::numeric_limits<std::uint32_t>::max());
    if (amount) {
      change.shares[word.substr(0, equals)] = *amount;
    } else if (value == "default") {
      change.reset.push_back(word.substr(0, equals));
    } else {
      return Error{Errc::invalid_argument,
                   "'" + word + "' is no share; write secrets=500 or secrets=default"};
    }
  }
  return change;
}

int cmd_limits(const LimitsCommand& options) {
  const auto change = share_change_of(options);
  if (!change) return fail(change.error());
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!options.shares.empty()) {
    const auto set = (*client)->project_api().set_shares(*change, options.change).get();
    if (!set) return fail(set.error());
  }
  return print_limit_list(**client, options);
}

}  // namespace

void print_team_shares(const std::vector<ShareUsage>& shares) {
  Listing table({{"limit", "NAME"}, {"team", "TEAM"}, {"used", "USED"}, {"share", "SHARE"}});
  for (const ShareUsage& one : shares) {
    table.add({one.limit, one.team.empty() ? "(user " + one.user + ")" : one.team,
               limit_cell(one.used), limit_cell(one.share)});
  }
  print(table, false);
}

void add_limits(CliCommand program) {
  const auto options = std::make_shared<LimitsCommand>();
  const auto run = [options] { return cmd_limits(*options); };
  const auto describe = [options](CliCommand command) {
    command.option("--team", options->team, "Only this team; default: all teams").not_empty();
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand limits =
      program.add_kind("limits", "List the cluster's limits and the teams' shares", run, describe);
  const CliCommand set = limits.add("set", "Change the shares of one team, or the default", run);
  set.option("shares", options->shares, "NAME=NUMBER or NAME=default; other shares stay")
      .required();
  describe(set);
  add_change_options(set, options->change, false);
  limits.footer("Examples:\n  cluster limits\n  cluster limits --team shop");
  set.footer(
      "Examples:\n"
      "  cluster limits set secrets=500 jobs=2000\n"
      "  cluster limits set instances=60000 --team shop\n"
      "  cluster limits set instances=default --team shop");
}

}  // namespace cluster::app
