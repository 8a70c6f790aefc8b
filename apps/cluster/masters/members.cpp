// `cluster members ...`: shows and changes the members that keep the log.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <thread>

#include "cli.hpp"
#include "client.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr std::chrono::seconds election_wait_max{5};

struct AddMemberOptions {
  ConnectOptions client;
  std::string endpoint;
  bool witness = false;
  bool json = false;
};

// The change that `members promote`, `remove`, `replace` or `move` requests.
struct ChangeMembersOptions {
  ConnectOptions client;
  std::vector<std::uint64_t> promote;
  std::vector<std::uint64_t> remove;
  std::uint64_t move = 0;  // The member that moves to `endpoint`.
  std::string endpoint;
  Duration wait{};  // How long to wait for members that have not caught up.
  bool json = false;
};

struct TransferOptions {
  ConnectOptions client;
  std::uint64_t to = 0;
  bool json = false;
};

std::string ids_text(const std::vector<std::uint64_t>& ids) {
  std::string text;
  for (std::uint64_t id : ids) text += (text.empty() ? "" : ", ") + std::to_string(id);
  return text;
}

// Prints what was done and the members that remain.
Listing member_list(const MembershipInfo& answer) {
  Position leaders_end;
  for (const MemberInfo& member : answer.members) {
    if (member.id == answer.leader) leaders_end = member.chosen_end;
  }
  Listing list({{"id", "MEMBER"},
                {"endpoint", "ENDPOINT"},
                {"role", "ROLE"},
                {"leads", ""},
                {"joined", ""},
                {"heard", ""},
                {"state", "STATE"},
                {"chosen_end", "LOG END"},
                {"behind", "BEHIND"}});
  for (const MemberInfo& member : answer.members) {
    bool leads = member.id == answer.leader;
    std::string state = !member.has_joined ? "has not joined"
                        : leads            ? "leads"
                        : member.is_heard  ? "up"
                                           : "silent";
    Cell behind = Cell::none();
    if (member.chosen_end && leaders_end && member.chosen_end <= leaders_end) {
      behind = Cell::number(static_cast<std::int64_t>(distance(member.chosen_end, leaders_end)));
    }
    Cell end = member.chosen_end
                   ? Cell::number(static_cast<std::int64_t>(member.chosen_end.value()))
                   : Cell::none();
    list.add({Cell::number(static_cast<std::int64_t>(member.id.value())),
              to_string(member.endpoint), std::string(to_string(member.role)), Cell::truth(leads),
              Cell::truth(member.has_joined), Cell::truth(member.is_heard), state, end, behind});
  }
  return list;
}

// Says why it waits, if a learner has not caught up.
Result<MembershipInfo> change_or_wait(const Client& client, MemberChange change, Duration wait) {
  auto changed = client.master_api().change_members(change).get();
  if (changed || wait == Duration::zero() || changed.error().outcome == Outcome::maybe)
    return changed;
  if (changed.error().code != Errc::invalid_argument && changed.error().code != Errc::overloaded)
    return changed;
  complain(fmt::format("waiting at most {}: {}", to_text(wait), changed.error().context));
  change.catch_up_timeout = wait;
  return client.master_api().change_members(change).get();
}

// Waits as long as an election usually takes, because only a leader has current data.
Result<MembershipInfo> current_members(const Client& client) {
  const auto end = std::chrono::steady_clock::now() + election_wait_max;
  auto answer = client.master_api().members().get();
  while (answer && !answer->leader && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    answer = client.master_api().members().get();
  }
  if (answer && !answer->leader)
    complain("there is no leader: the data about other members is old");
  return answer;
}

int cmd_members(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto answer = current_members(**client);
  if (!answer) return fail(answer.error());
  print(member_list(*answer), options.json);
  return answer->leader ? 0 : 1;
}

int cmd_add_member(const AddMemberOptions& options) {
  auto endpoint = parse_endpoint(options.endpoint);
  if (!endpoint) return fail(endpoint.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto member =
      (*client)->master_api().add_member(*endpoint, {.is_witness = options.witness}).get();
  if (!member) return fail(member.error());
  const MemberRole role = member->role;
  const std::string& token = member->join_token;
  if (options.json) {
    Listing list({{"id", ""}, {"endpoint", ""}, {"role", ""}, {"token", ""}});
    list.add({Cell::number(static_cast<std::int64_t>(member->id.value())), to_string(*endpoint),
              std::string(to_string(role)), token});
    print(list, true);
    return 0;
  }
  std::printf("%s\n", token.c_str());
  const FoundCluster& found = (*client)->found();
  const bool has_tls = found.gate || !std::holds_alternative<Insecure>(found.security);
  const std::uint64_t id = member->id.value();
  if (!options.witness && has_tls && (*client)->authority_api().get().get()) {
    complain(
        fmt::format("this cluster issues its own certificates. Unless you have one for member {0}, "
                    "run `cluster members remove {0}`, and then `cluster join --as master` with a "
                    "token from `cluster join-tokens create master`",
                    id));
  }
  const std::string security = has_tls ? fmt::format("--certs CERTS/member-{}", id) : "--insecure";
  complain(fmt::format(
      "member {0} is a {1} at {2}. Start it there with an empty directory:\n"
      "  cluster master --join {3} --listen {2} --dir /var/lib/cluster/master-{0} {4}{5}",
      id, to_string(role), to_string(*endpoint), token, security,
      options.witness
          ? ""
          : fmt::format("\nThen give it a vote:\n  cluster members promote --wait 60s {}", id)));
  return 0;
}

int cmd_change_members(const ChangeMembersOptions& options) {
  Endpoint endpoint;
  if (options.move != 0) {
    auto parsed = parse_endpoint(options.endpoint);
    if (!parsed) return fail(parsed.error());
    endpoint = *std::move(parsed);
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  MemberChange change;
  for (const std::uint64_t id : options.promote) change.promote.emplace_back(id);
  for (const std::uint64_t id : options.remove) change.remove.emplace_back(id);
  if (options.move != 0) change.move.push_back({.id = NodeId(options.move), .endpoint = endpoint});
  const auto answer = change_or_wait(**client, change, options.wait);
  if (!answer) return fail(answer.error());
  if (options.json) {
    print(member_list(*answer), true);
    return 0;
  }
  if (!options.promote.empty()) std::printf("promoted: %s\n", ids_text(options.promote).c_str());
  if (!options.remove.empty()) {
    std::printf("removed: %s. You can stop the process and delete its directory.\n",
                ids_text(options.remove).c_str());
    if ((*client)->with({.timeout = std::chrono::seconds(1)}).authority_api().get().get()) {
      complain(
          fmt::format("that directory may have the volumes of an agent; if the machine is lost, "
                      "`cluster replace-machine {}` restores them and removes the agent",
                      options.remove.front()));
    }
  }
  if (options.move != 0) {
    std::printf("%s is at %s from now on: start it there with its directory.\n",
                std::to_string(options.move).c_str(), to_string(endpoint).c_str());
  }
  print(member_list(*answer), false);
  return 0;
}

int cmd_transfer(const TransferOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->master_api().transfer_leadership(NodeId(options.to)).get();
  if (!done) return fail(done.error());
  if (options.json) {
    print_json({{"leader", options.to}});
  } else {
    std::printf("%llu leads\n", static_cast<unsigned long long>(options.to));
  }
  return 0;
}

void add_add(CliCommand members) {
  const auto options = std::make_shared<AddMemberOptions>();
  const CliCommand command = members.add("add", "Add a master: print the token to start it with",
                                         [options] { return cmd_add_member(*options); });
  command.option("endpoint", options->endpoint, "HOST:PORT where the new master will listen")
      .required();
  command.flag("--witness", options->witness,
               "Add a witness: it votes at once, stores no data and never leads");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster members add 10.0.0.4:5050\n"
      "  cluster master --join \"$(cluster members add 10.0.0.4:5050)\" \\\n"
      "    --listen 10.0.0.4:5050 --dir /var/lib/cluster/m4 \\\n"
      "    --certs /etc/cluster/certs\n\n"
      "The new master is a learner: it receives all data, but has no vote until it is promoted.");
}

using MembersChange = std::shared_ptr<ChangeMembersOptions>;

CliCommand add_change(CliCommand members, const char* name, const char* help,
                      const MembersChange& options) {
  const CliCommand command =
      members.add(name, help, [options] { return cmd_change_members(*options); });
  command.json(options->json);
  add_client(command, options->client);
  return command;
}

void add_promote(CliCommand members) {
  const auto options = std::make_shared<ChangeMembersOptions>();
  const CliCommand command = add_change(members, "promote", "Turn learners into voters", options);
  command.number("ids", options->promote, "The learners' ids", 1).required();
  command.wait(options->wait, "How long to wait for learners that have not caught up");
  command.footer(
      "Examples:\n  cluster members promote --wait 60s 4\n\n"
      "Fails while a learner has not caught up, because it would delay every write.");
}

void add_replace(CliCommand members) {
  const auto options = std::make_shared<ChangeMembersOptions>();
  const CliCommand command =
      add_change(members, "replace", "Replace a member by a learner, in one change", options);
  options->remove = options->promote = {0};
  command.number("old", options->remove.front(), "The id of the member to remove", 1).required();
  command.number("new", options->promote.front(), "The id of the learner that takes its place", 1)
      .required();
  command.wait(options->wait, "How long to wait while the learner has not caught up");
  command.footer(
      "Examples:\n"
      "  cluster members add 10.0.0.4:5050          # prints the token to start it with\n"
      "  cluster members replace --wait 60s 2 4");
}

void add_move(CliCommand members) {
  const auto options = std::make_shared<ChangeMembersOptions>();
  const CliCommand command = add_change(members, "move", "Change the address of a member", options);
  command.number("id", options->move, "Its id", 1).required();
  command.option("endpoint", options->endpoint, "Its new address, HOST:PORT").required();
  command.footer("Examples:\n  cluster members move 2 10.0.0.12:5050");
}

void add_transfer(CliCommand members) {
  const auto options = std::make_shared<TransferOptions>();
  const CliCommand command = members.add("transfer", "Transfer leadership to another voter",
                                         [options] { return cmd_transfer(*options); });
  command.number("id", options->to, "Its id", 1).required();
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster members transfer 3\n\n"
      "Use it before maintenance of the leader's machine: it avoids the pause of an election.");
}

}  // namespace

void add_member_removal(CliCommand parent) {
  const auto options = std::make_shared<ChangeMembersOptions>();
  const CliCommand command =
      add_change(parent, "remove", "Remove members; the leader too", options);
  command.number("ids", options->remove, "Their ids", 1).required();
  command.footer(
      "Examples:\n  cluster members remove 2\n\n"
      "Fails if the remaining members could not reach a majority. Ids are never reused.");
}

void add_members(CliCommand program) {
  const CliCommand members =
      add_list(program, "members", "List and change the masters of the cluster", cmd_members);
  add_partial_show(members, {.noun = "member", .keys = {"id", "endpoint"}},
                   [](const Client& client, const std::string&) -> Result<ShownList> {
                     const auto all = current_members(client);
                     if (!all) return all.error();
                     return ShownList{.json = member_list(*all).json(),
                                      .is_complete = static_cast<bool>(all->leader)};
                   });
  members.footer(
      "Examples:\n"
      "  cluster members list\n"
      "  cluster members add 10.0.0.4:5050\n"
      "  cluster members promote --wait 60s 4\n"
      "  cluster members replace 2 4\n"
      "  cluster members remove 2\n"
      "  cluster members transfer 3\n\n"
      "Any master accepts these commands. The leader makes one change at a time.");
  add_add(members);
  add_promote(members);
  add_member_removal(members);
  add_replace(members);
  add_move(members);
  add_transfer(members);
}

}  // namespace cluster::app
