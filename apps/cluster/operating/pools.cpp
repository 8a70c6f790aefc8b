// `cluster pools`: lists, sets and removes node pools.
#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "input_file.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct PoolCommandOptions {
  ConnectOptions client;
  ChangeOptions change;
  std::string name;
  std::string file;
  std::string machine;
  WaitOption wait;
  bool json = false;
};

Listing pool_table(const std::vector<std::string>& headings) {
  std::vector<Column> columns;
  for (const std::string& heading : headings) columns.push_back({heading, heading});
  return Listing(columns);
}

void print_pool_tables(const std::vector<PoolInfo>& pools) {
  Listing all = pool_table({"POOL", "PROVIDER", "STATE", "MACHINES", "MIN", "MAX", "COST/H"});
  Listing machines =
      pool_table({"MACHINE", "TYPE", "STATE", "AGENT", "COST/H", "ADDED FOR", "STATUS"});
  std::string notes;
  for (const PoolInfo& pool : pools) {
    const PoolSpec& spec = pool.spec;
    all.add({spec.name, spec.provider, std::string(word_of(pool.state)),
             std::to_string(pool.machines.size()), std::to_string(spec.machines_min),
             std::to_string(spec.machines_max), fmt::format("{:g}", pool.cost_per_hour)});
    for (const PoolMachineInfo& one : pool.machines) {
      machines.add({one.id, one.type, std::string(word_of(one.state)),
                    one.agent.empty() ? Cell::none() : Cell(one.agent),
                    fmt::format("{:g}", one.price), one.reason, one.status});
    }
    for (const std::string& problem : pool.problems)
      notes += fmt::format("{}: {}\n", spec.name, problem);
    for (const std::string& attribute : pool.drained) {
      notes += fmt::format("{0}: {1} is drained; `cluster agents reactivate {1}` ends that\n",
                           spec.name, attribute);
    }
    if (pool.is_full) notes += spec.name + ": tasks wait because of machines_max\n";
  }
  print(all, false);
  if (machines.size() > 0) {
    std::printf("\n");
    print(machines, false);
  }
  if (!notes.empty()) std::printf("\n%s", for_terminal(notes).c_str());
}

int print_pool(const Result<PoolInfo>& pool, bool as_json) {
  if (!pool) return fail(pool.error());
  if (as_json) {
    std::printf("%s\n", record_to_json(*pool, 2).c_str());
  } else {
    print_pool_tables({*pool});
  }
  return 0;
}

Result<void> await_pool(const Client& client, const std::string& name, const WaitOption& wait) {
  if (!wait) return {};
  auto done = client.with({.timeout = wait.limit}).pool_api().wait(name).get();
  if (done || done.error().code != Errc::timed_out) return done;
  return Error{Errc::timed_out, "pool " + name + " has not settled; `cluster pools` says why"};
}

int cmd_pools(const Client& client, const PoolCommandOptions& options) {
  const auto pools = client.pool_api().list().get();
  if (!pools) return fail(pools.error());
  if (options.json) {
    std::printf("%s\n", record_to_json(*pools, 2).c_str());
  } else {
    print_pool_tables(*pools);
  }
  return 0;
}

int cmd_show_pool(const Client& client, const PoolCommandOptions& options) {
  return print_pool(client.pool_api().get(options.name).get(), options.json);
}

int cmd_set_pool(const Client& client, const PoolCommandOptions& options) {
  const auto text = read_bytes(options.file);
  if (!text) return fail(text.error());
  const auto spec = PoolSpec::parse(*text, file_name_of(options.file));
  if (!spec) return fail(spec.error());
  const auto pool = client.pool_api().set(*spec, options.change).get();
  if (!pool || !options.wait) return print_pool(pool, options.json);
  if (auto done = await_pool(client, spec->name, options.wait); !done) return fail(done.error());
  return print_pool(client.pool_api().get(spec->name).get(), options.json);
}

int cmd_pause_pool(const Client& client, const PoolCommandOptions& options) {
  return print_pool(client.pool_api().pause(options.name, options.change).get(), options.json);
}

int cmd_resume_pool(const Client& client, const PoolCommandOptions& options) {
  return print_pool(client.pool_api().resume(options.name, options.change).get(), options.json);
}

int cmd_remove_pool(const Client& client, const PoolCommandOptions& options) {
  const bool is_pool = options.machine.empty();
  auto done =
      is_pool
          ? client.pool_api().remove(options.name, options.change).get()
          : client.pool_api().remove_machine(options.name, options.machine, options.change).get();
  if (done) done = await_pool(client, options.name, options.wait);
  if (!done) return fail(done.error());
  const std::string& name = is_pool ? options.name : options.machine;
  if (options.json) return print_removed_name(name);
  const bool is_over = options.wait || (is_pool && options.change.force);
  std::printf("%s %s %s\n", is_over ? "removed" : "removing", is_pool ? "pool" : "machine",
              name.c_str());
  return 0;
}

}  // namespace

void add_pools(CliCommand program) {
  const auto options = std::make_shared<PoolCommandOptions>();
  const auto run = [options](decltype(&cmd_pools) command) {
    return [options, command] {
      auto client = CliClient::open(options->client);
      return client ? command(**client, *options) : fail(client.error());
    };
  };
  const auto describe = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand pools = program.add_kind(
      "pools", "List node pools, which add and remove machines", run(cmd_pools), describe);
  const CliCommand show = pools.add("show", "Show one pool", run(cmd_show_pool));
  const CliCommand set = pools.add("set", "Create or replace a pool", run(cmd_set_pool));
  const CliCommand pause =
      pools.add("pause", "Stop adding and removing machines", run(cmd_pause_pool));
  const CliCommand resume =
      pools.add("resume", "Continue after a pause or a restore", run(cmd_resume_pool));
  const CliCommand remove =
      pools.add("remove", "Drain and delete all machines, then the pool", run(cmd_remove_pool));
  const CliCommand remove_machine =
      pools.add("remove-machine", "Drain and delete one machine", run(cmd_remove_pool));
  set.option("file", options->file, "A pool file in TOML or JSON, or - for standard input")
      .not_empty()
      .required();
  for (const CliCommand& command : {show, pause, resume, remove, remove_machine})
    command.option("name", options->name, "The pool's name").not_empty().required();
  remove_machine.option("machine", options->machine, "The machine's id").not_empty().required();
  remove.flag("--force", options->change.force, "Forget the pool now; its machines keep running");
  remove_machine.flag("--force", options->change.force,
                      "Delete it now, with its tasks and volumes");
  for (const CliCommand& command : {set, remove, remove_machine})
    command.wait(options->wait, "Wait until no machine comes or goes");
  for (const CliCommand& command : {set, pause, resume, remove, remove_machine})
    add_change_options(command, options->change);
  for (const CliCommand& command : {show, set, pause, resume, remove, remove_machine})
    describe(command);
  pools.footer(
      "Examples:\n"
      "  cluster pools set --wait workers.toml\n"
      "  cluster pools\n"
      "  cluster pools remove --wait workers\n\n"
      "A pool file for `cluster up`:\n"
      "  name = \"workers\"\n"
      "  provider = \"local\"\n"
      "  types = [{ name = \"large\", resources = \"cpus:4;mem:2GiB\", price = 0.2 }]");
}

}  // namespace cluster::app
