// `cluster init`: prints the commands that start the founders of a new cluster.
//
// It contacts nobody and creates nothing. The founders form the cluster once all of them run; this
// command only makes sure that they all get the same settings.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "daemons/daemon.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr const char* unit_directory = "/var/lib/cluster/master";

struct InitOptions {
  std::vector<std::string> masters;  // HOST:PORT of each.
  std::string directory = unit_directory;
  std::string certificates = "/etc/cluster/certs";
  bool insecure = false;
  bool json = false;
};

Result<std::vector<Endpoint>> founders_of(const InitOptions& options) {
  std::vector<Endpoint> founders;
  for (const std::string& text : options.masters) {
    auto endpoints = parse_endpoints(text);
    if (!endpoints) return std::move(endpoints).error();
    founders.insert(founders.end(), endpoints->begin(), endpoints->end());
  }
  for (std::size_t i = 0; i < founders.size(); ++i) {
    if (founders[i].port == 0) {
      return Error{Errc::invalid_argument,
                   to_string(founders[i]) + ": a master's port cannot be 0; name a free one"};
    }
    if (std::find(founders.begin(), founders.begin() + static_cast<std::ptrdiff_t>(i),
                  founders[i]) != founders.begin() + static_cast<std::ptrdiff_t>(i)) {
      return Error{
          Errc::invalid_argument,
          to_string(founders[i]) + " is there twice; every master has an address of its own"};
    }
  }
  return founders;
}

int cmd_init(const InitOptions& options) {
  auto founders = founders_of(options);
  if (!founders) return fail(founders.error());
  ClusterUid cluster(random_number() | 1);
  const std::string program = called_name();
  std::string members;
  for (std::size_t i = 0; i < founders->size(); ++i) {
    members += (i == 0 ? "" : ",") + std::to_string(i + 1) + "=" + to_string((*founders)[i]);
  }

  const std::string security =
      options.insecure ? "--insecure" : "--certs " + shell_word(options.certificates);
  Listing list({{"id", "ID"},
                {"endpoint", "MASTER"},
                {"cluster_id", ""},
                {"command", "COMMAND"},
                {"found_command", ""},
                {"master_conf", ""}});
  // The unit must not have the founders' list, or it would found the cluster again on a new disk.
  const std::string configuration = "MASTER_OPTIONS=" + security;
  std::string foundings;
  for (std::size_t i = 0; i < founders->size(); ++i) {
    const std::string id = std::to_string(i + 1);
    const std::string identity =
        fmt::format("--id {} --members {} --cluster-id {}", id, members, to_hex(cluster));
    const std::string founding = fmt::format("{} master {} --dir {} {} --found-only", program,
                                             identity, unit_directory, security);
    foundings += "  " + founding + "\n";
    list.add({Cell::number(static_cast<std::int64_t>(i + 1)), to_string((*founders)[i]),
              to_hex(cluster),
              fmt::format("{} master {} --dir {} {}", program, identity,
                          shell_word(options.directory + "-" + id), security),
              founding, configuration});
  }
  if (!options.json) {
    std::printf(
        "cluster %s with %s. Start each once on its own machine, with an empty directory:\n\n",
        to_hex(cluster).c_str(), count_of(founders->size(), "master").c_str());
  }
  print(list, options.json);
  if (!options.json) {
    std::printf(
        "\nUnder systemd, run each machine's command once instead:\n\n%s\n"
        "Then put this line into /etc/cluster/master.conf, and run\n"
        "`systemctl enable --now cluster-master`:\n\n  %s\n",
        foundings.c_str(), configuration.c_str());
    std::printf(
        "\nThe cluster is ready once all of them run. Restart a master with only --dir and --certs."
        "\nTo add more masters, use `%s members add`.\n",
        program.c_str());
    if (founders->size() % 2 == 0) {
      std::printf(
          "One master fewer would survive as many losses: %zu of these %zu must always run.\n",
          founders->size() / 2 + 1, founders->size());
    }
  }
  return 0;
}

}  // namespace

void add_init(CliCommand program) {
  const auto options = std::make_shared<InitOptions>();
  const CliCommand command =
      program.add("init", "Print the commands that start the masters of a new cluster",
                  [options] { return cmd_init(*options); });
  command.option("masters", options->masters, "HOST:PORT of each master, one to nine")
      .required()
      .count(1, masters_max);
  command.option("--dir", options->directory, "Directory of each master; -1, -2 ... is appended")
      .shows_default();
  command.option("--certs", options->certificates, "Directory of the certificates on each machine")
      .shows_default();
  command.flag("--insecure", options->insecure, "Plain text instead of certificates");
  command.json(options->json);
  command.footer(
      "Examples:\n"
      "  cluster init 10.0.0.1:5050 10.0.0.2:5050 10.0.0.3:5050\n"
      "  cluster init 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --dir /tmp/c/master "
      "--insecure\n\n"
      "It only prints: it connects to no machine and writes no file. For a cluster on this "
      "machine\n"
      "alone, `cluster up` does everything.");
}

}  // namespace cluster::app
