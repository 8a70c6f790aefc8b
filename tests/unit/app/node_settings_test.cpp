// Checks the table of settings, and that the commands have no second list.
#include "cluster/node_settings.hpp"

#include <chrono>
#include <map>
#include <set>

#include "cli.hpp"
#include "tests/catch.hpp"

namespace cluster::app {
namespace {

Result<ConfiguredNode> configured_with(NodeKind kind, const std::vector<std::string>& assignments,
                                       bool is_master = true) {
  NodeSettings settings(kind);
  if (auto changed = settings.change(assignments); !changed) return changed.error();
  return settings.configure({.directory = "/nonexistent/node",
                             .is_master = is_master,
                             .masters = {{"127.0.0.1", 7001}},
                             .is_dry_run = true});
}

TEST_CASE("a command has each setting unless the table says why not", "[app][settings]") {
  // These say where the node and its identity are. They belong to the runtime and the enrollment.
  const std::set<std::string> of_daemon{"--help", "--dir", "--certs",    "--cert",
                                        "--key",  "--ca",  "--insecure", "--adopt"};
  // These apply to one run of the command, so nothing stores them.
  const std::set<std::string> of_setup{"--help",       "--dir",  "--host", "--foreground",
                                       "--timeout",    "--json", "--as",   "--certificate-lifetime",
                                       "--secrets-key"};
  const std::map<std::string, NodeKind> kinds{{"master", NodeKind::master},
                                              {"agent", NodeKind::agent},
                                              {"create", NodeKind::machine},
                                              {"join", NodeKind::machine}};
  const CommandInfo program = describe_program();
  for (const auto& [name, kind] : kinds) {
    std::set<std::string> offered, listed;
    for (const OptionInfo& option : program.command(name)->options)
      offered.insert(option.names.back());
    for (const std::string& own : kind == NodeKind::machine ? of_setup : of_daemon)
      offered.erase(own);
    if (kind == NodeKind::master) offered.erase("--found-only");  // It ends the command.
    const auto settings = NodeSettings::list(kind);
    for (const NodeSetting& setting : settings) {
      if (setting.why_missing.empty()) listed.insert("--" + setting.name);
    }

    CHECK(offered == listed);
    CHECK(settings.size() == NodeSettings::list().size());
  }
}

TEST_CASE("a master and a machine make the same of a setting", "[app][settings]") {
  using namespace std::chrono_literals;
  for (const NodeKind kind : {NodeKind::master, NodeKind::machine}) {
    std::vector<std::string> words{"offer-timeout=1m",
                                   "agent-gone-after=2m",
                                   "partition-timeout=3m",
                                   "agent-loss-burst=20",
                                   "ping-interval=2s",
                                   "election-timeout=100ms",
                                   "job-history=7",
                                   "job-age=48h",
                                   "snapshot-entries=8",
                                   "digest-interval=4m",
                                   "http-advertise=front.test:443",
                                   "zk=zk://127.0.0.1:1/mesos",
                                   "http-tls=true",
                                   "http-login=false"};
    if (kind == NodeKind::master)
      words.insert(words.end(), {"id=1", "members=1=127.0.0.1:1", "cluster-id=c0ffee"});

    const ConfiguredNode made = configured_with(kind, words).value();

    CHECK(made.node.offer_timeout == 1min);
    CHECK(made.node.agent_gone_after == 2min);
    CHECK(made.node.partition_timeout == 3min);
    CHECK(made.node.agent_loss_burst_percent == 20);
    CHECK(made.node.digest_interval == 4min);
    CHECK(made.node.ping_interval == 2s);
    CHECK(made.node.log.election_timeout == 100ms);
    CHECK(made.node.log.heartbeat_interval == 20ms);
    CHECK(made.node.job_history == 7);
    CHECK(made.node.job_age_max == 48h);
    CHECK(made.node.log.snapshots.after_entries == 8);
    CHECK(made.http->advertise == Endpoint{"front.test", 443});
    CHECK(made.http->zookeeper == "zk://127.0.0.1:1/mesos");
    CHECK((made.http->tls && made.http->needs_certificate));
  }
}

TEST_CASE("a machine's agent serves HTTPS at its address if the port is free", "[app][settings]") {
  const auto agent_http = [](const std::vector<std::string>& words, bool is_master = true) {
    return configured_with(NodeKind::machine, words, is_master).value().agent_http;
  };
  const GatewayOptions usual = agent_http({"advertise=127.0.0.1"}).value();

  CHECK(usual.listen == Endpoint{"0.0.0.0", 5051});
  CHECK(usual.advertise.host == "127.0.0.1");
  CHECK((usual.tls && !usual.needs_certificate && usual.may_be_taken));
  CHECK_FALSE(agent_http({"agent-http-port=5051"})->may_be_taken);
  CHECK(agent_http({"http=off"}).has_value());
  CHECK_FALSE(agent_http({"http=off"}, /*is_master=*/false).has_value());
  for (const char* word :
       {"agent-http-port=off", "agent-http=off", "agent-port=5051", "ingress-http=:5051"})
    CHECK_FALSE(agent_http({word}).has_value());
}

TEST_CASE("plain text for Mesos' clients stays on this machine unless it is requested", "[app]") {
  const auto is_allowed = [](const std::string& listen, bool plain) {
    return configured_with(NodeKind::agent,
                           {"http=" + listen, plain ? "http-plain=true" : "http-plain="})
        .has_value();
  };
  CHECK(is_allowed("127.0.0.1:5050", false));
  CHECK(is_allowed("localhost:5050", false));
  CHECK_FALSE(is_allowed("10.0.0.1:5050", false));
  // A host name may begin like a loopback address.
  CHECK_FALSE(is_allowed("127.example.com:5050", false));
  CHECK(is_allowed("10.0.0.1:5050", true));
}

TEST_CASE("node.conf has one word of a command line on each line", "[app][settings]") {
  const auto settings = NodeSettings::parse(
                            "# note\r\n "
                            "--no-cgroups\r\n--ingress=off\n\n--port\n7100\n--attribute=a=[1,2]\nb="
                            "#\n--logs-max=1KiB")
                            .value();

  CHECK(settings.values() == NodeSettings::Values{{"no-cgroups", {"true"}},
                                                  {"ingress", {"false"}},
                                                  {"port", {"7100"}},
                                                  {"attribute", {"a=[1,2]", "b=#"}},
                                                  {"logs-max", {"1024"}}});
  CHECK(NodeSettings::parse(settings.to_string()).value() == settings);
  CHECK_THAT(NodeSettings::parse("--port=1\nvoters=3").error().context, Catch::Contains("line 2"));
}

TEST_CASE("a change applies wholly or not at all, and can repair a file", "[app][settings]") {
  auto settings = NodeSettings::parse("--port=many\n--colour=red\n--ingress=false").value();
  const NodeSettings before = settings;

  CHECK_FALSE(settings.change({"port=1"}));
  CHECK(settings == before);
  CHECK(settings.change({"port=", "colour=", "ingress-http=:81"}));
  CHECK(settings.values() ==
        NodeSettings::Values{{"ingress", {"true"}}, {"ingress-http", {":81"}}});
}

}  // namespace
}  // namespace cluster::app
