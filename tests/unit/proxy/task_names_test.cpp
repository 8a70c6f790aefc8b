// Tests the way from the list of instances to the DNS answers of a task.
#include "agentlib/container/task_dns.hpp"
#include "agentlib/network/dns/resolver.hpp"
#include "agentlib/network/dns/zone.hpp"
#include "agentlib/network/proxy/dns_records.hpp"
#include "agentlib/network/proxy/service_plan.hpp"
#include "cluster/task.hpp"
#include "tests/catch.hpp"
#include "tests/unit/proxy/task_rows.hpp"

namespace cluster::proxy {
namespace {

struct TaskNames {
  explicit TaskNames(std::vector<wire::InstanceRow> rows) { set(std::move(rows)); }
  void set(std::vector<wire::InstanceRow> rows) {
    plan.update(routes.update({.rows = std::move(rows)}));
  }
  std::string address(const std::string& key) const { return ipv4_text(book.find(key).value()); }

  std::string ask(const std::string& name, dns::RecordType type = dns::RecordType::a) const {
    const auto response = dns::answer_task({.name = name, .type = static_cast<std::uint16_t>(type)},
                                           scope, record_table(routes, book));
    if (!response) return "forwarded";
    if (response->code == dns::ResponseCode::name_error) return "unknown";
    std::string text;
    for (const dns::Record& record : response->answers) {
      if (const auto* place = std::get_if<dns::ServicePlace>(&record.data)) {
        text += place->target + ":" + std::to_string(place->port) + " ";
        continue;
      }
      for (const int byte : std::get<dns::Ipv4>(record.data)) text += std::to_string(byte) + ".";
      text.back() = ' ';
    }
    return text.substr(0, text.size() - 1);
  }

  RouteTable routes{kernel_vantage()};
  AddressBook book{*parse_block("198.18.0.0/20")};
  ServicePlan plan{routes, book, DataPath::kernel, [](const Listener&) { return ""; }};
  dns::TaskScope scope{.project = "shop"};
};

}  // namespace

TEST_CASE("reverse lookups cover agents of which no instance is known", "[proxy][dns]") {
  RouteTable routes{Vantage()};
  const AgentNetwork network{
      .subnet = 0x0a700200, .subnet_bits = 23, .range_bits = 12, .vxlan_port = 4789};
  routes.update({.network = {{.agent = "a1", .network = network}}});
  CHECK(routes.task_subnets() == std::set<std::uint32_t>{0x0a700200, 0x0a700300});
}

TEST_CASE("a task resolves the services of its project in all forms", "[proxy][names]") {
  TaskNames names({task_row("shop~DB", 2), task_row("blog~db", 3), task_row("db", 4),
                   task_row("db.shop", 5), task_row("mail", 6)});
  for (const char* name : {"db", "db.shop", "db.cluster", "db.shop.cluster", "db.shop.svc",
                           "db.shop.svc.cluster.local"}) {
    CHECK(names.ask(name) == names.address("shop~DB"));
  }
  CHECK(names.ask("db", dns::RecordType::aaaa).empty());
  CHECK(names.ask("db.blog.svc.cluster.local") == names.address("blog~db"));
  CHECK(names.ask("db.default.svc") == names.address("db"));
  CHECK(names.ask("mail") == "forwarded");
  CHECK(names.ask("mail.shop.svc.cluster.local") == "unknown");
  CHECK(names.ask("blog~db") == "forwarded");
  CHECK(names.ask("9.0.112.10.in-addr.arpa") == "unknown");
  CHECK(names.ask("9.0.0.10.in-addr.arpa") == "forwarded");
}

TEST_CASE("an alias that ends in a segment is a short name within that segment", "[proxy][names]") {
  std::vector rows{task_row("shop~one", 2), task_row("shop~two", 3), task_row("db._blue", 4)};
  rows[0].aliases = {{.name = "db._red"}};
  rows[1].aliases = {{.name = "db._blue"}};
  TaskNames names(rows);
  CHECK(names.ask("db") == "forwarded");
  names.scope.segments = {"green", "_blue"};
  CHECK(names.ask("db") == names.address("shop~db._blue"));
  CHECK(names.ask("db.shop.svc.cluster.local") == names.address("shop~db._blue"));
  CHECK(names.ask("db.blue") == names.address("shop~db._blue"));
  names.scope.project.clear();  // There, a service only has the form of such an alias.
  CHECK(names.ask("db") == "forwarded");
}

TEST_CASE("a service of another project precedes an external domain for those it allows",
          "[proxy][names]") {
  std::vector rows{task_row("blog~db", 2), task_row("blog~vault", 3),  task_row("dev~db", 4),
                   task_row("dev~api", 5), task_row("com~example", 6), task_row("db", 7)};
  rows[1].allow_from = {"blog~web"};
  rows[3].allow_from = {"shop~web"};
  TaskNames names(rows);
  const auto allow = [&](const std::string& project, std::vector<std::string> clients) {
    names.routes.update(
        {.is_change = true, .network = {{.project = project, .allow_from = std::move(clients)}}});
  };
  allow("blog", {"other", "shop"});
  allow("default", {"*"});
  allow("com", {"*"});

  CHECK(names.ask("db.blog") == names.address("blog~db"));
  CHECK(names.ask("db.blog", dns::RecordType::aaaa).empty());
  CHECK(names.ask("db.default") == names.address("db"));
  CHECK(names.ask("api.dev") == names.address("dev~api"));
  for (const char* name : {"www.blog", "vault.blog", "db.dev", "example.com"})
    CHECK(names.ask(name) == "forwarded");

  allow("blog", {});
  CHECK(names.ask("db.blog") == "forwarded");
}

TEST_CASE("a project that has not allowed a task shadows no external domain for it",
          "[proxy][names]") {
  wire::InstanceRow mock = task_row("shop~mock", 2);
  mock.aliases = {{.name = "api.example.org"}};
  TaskNames names({mock, task_row("org~example", 3), task_row("example.org", 4)});
  CHECK(names.ask("api.example.org") == names.address("shop~api.example.org"));
  CHECK(names.ask("example.org") == "forwarded");
  names.scope = {};
  CHECK(names.ask("api.example.org") == "forwarded");
  CHECK(names.ask("example.org") == "forwarded");
  CHECK(names.ask("example.org.svc") == names.address("org~example"));
  CHECK(names.ask("example.org.cluster") == names.address("example.org"));
}

TEST_CASE("a name has one address before, between and after its instances", "[proxy][names]") {
  const wire::InstanceRow declared{.service = "shop~db", .network = "cluster"};
  TaskNames names({declared});
  CHECK(names.ask("db") == "198.18.0.1");
  names.set({task_row("shop~app", 2)});
  CHECK(names.ask("db.svc") == "unknown");
  names.set({task_row("shop~app", 2), task_row("shop~db", 3)});
  CHECK(names.ask("db") == "198.18.0.1");
}

TEST_CASE("a headless alias lists ready instances, which have names of their own",
          "[proxy][names]") {
  std::vector rows{task_row("shop~zk", 2), task_row("shop~zk", 3), task_row("shop~zk", 4)};
  for (std::uint32_t i = 0; i < 3; ++i) {
    rows[i].index = i;
    rows[i].aliases = {{.name = "peers",
                        .ports = {{.port = 80, .target = 2888, .name = "sync"}},
                        .headless = true}};
  }
  rows[2].is_ready = false;
  TaskNames names(rows);
  CHECK(names.ask("peers") == "10.112.0.2 10.112.0.3");
  CHECK(names.ask("zk-2.peers.shop.svc.cluster.local") == "10.112.0.4");
  CHECK(names.ask("zk-2") == names.address("shop~zk-2.zk"));
  CHECK(names.ask("_sync._tcp.peers", dns::RecordType::srv) ==
        "zk-0.peers.shop.svc.cluster.local:2888 zk-1.peers.shop.svc.cluster.local:2888");

  rows[0].machine.clear();  // Its agent is rootless.
  names.set(rows);
  CHECK(names.ask("peers") == names.address("shop~peers"));
}

TEST_CASE("an ordered instance resolves its own names before it is listed", "[proxy][names]") {
  TaskSpec task;
  task.command.environment = {{"CLUSTER_SERVICE", "shop~zk"}, {"CLUSTER_INDEX", "1"}};
  task.settings.project = "shop";
  task.settings.network.aliases = {{.name = "peers"}};
  TaskNames names(std::vector<wire::InstanceRow>{});
  names.scope = dns::parse_resolver_options(agentlib::resolver_configuration(task)).scope;
  names.scope.own_address = "10.112.0.9";
  CHECK(names.ask("zk-1.peers.shop.svc.cluster.local") == "10.112.0.9");
  CHECK(names.ask("zk-1.peers.blog.svc.cluster.local") == "unknown");
}

TEST_CASE("a container's own names list it first, and then its peers", "[proxy][names]") {
  TaskSpec task;
  task.command.environment = {{"CLUSTER_SERVICE", "web"}};
  task.settings.project = "shop";
  task.settings.own_system_files = true;
  task.settings.network = {
      .aliases = {{.name = "site._red"}}, .route_unready = true, .segments = {"_red"}};
  std::vector rows{task_row("shop~web", 2), task_row("shop~db", 3), task_row("blog~web", 4)};
  for (wire::InstanceRow& row : rows) row.routes_unready = true;
  TaskNames names(rows);
  const auto start = [&] {
    names.scope = dns::parse_resolver_options(agentlib::resolver_configuration(task)).scope;
    names.scope.own_address = "10.112.0.9";
  };

  start();
  CHECK(names.ask("site") == "10.112.0.9");
  CHECK(names.ask("web.shop.svc.cluster.local") == "10.112.0.9 10.112.0.2");
  CHECK(names.ask("db") == names.address("shop~db"));
  CHECK(names.ask("web.blog.svc") == names.address("blog~web"));

  // Only the virtual address maps the ports of a Kubernetes Service.
  task.settings.network.aliases = {{.name = "web", .ports = {{.port = 80, .target = 8080}}}};
  start();
  CHECK(names.ask("web") == names.address("shop~web"));
}

TEST_CASE("a task searches its project, then the machine's or the job's domains",
          "[proxy][names]") {
  TaskSpec task;
  const char* machine = "# search no\nnameserver 10.0.0.1\nsearch lan\noptions ndots:5";
  CHECK(agentlib::task_resolv_conf(task, machine) ==
        "nameserver 127.0.0.11\nsearch default.svc.cluster.local svc.cluster.local lan\n"
        "options ndots:5\noptions ndots:1\n");
  task.settings.network.search = {"corp"};
  CHECK_THAT(agentlib::task_resolv_conf(task, machine), Catch::Contains(".local corp\n"));
  task.settings.project = "shop";
  task.settings.network.search = {"corp", "staging.svc.cluster.local"};
  CHECK_THAT(
      agentlib::task_resolv_conf(task, machine),
      Catch::Contains(
          "search staging.svc.cluster.local shop.svc.cluster.local svc.cluster.local corp\n"));
  task.labels["cluster.address"] = "10.112.7.5/22";
  CHECK(agentlib::host_gateway_of(task, true) == "10.112.4.1");
}

TEST_CASE("clients outside of tasks name the project of a service", "[proxy][names]") {
  const dns::Zone zone(
      {.rows = {task_row("shop~db", 2), task_row("blog~db", 3), task_row("db.blog", 4)}}, {}, 1);
  Random random(1);
  for (const auto& [name, host] :
       {std::pair("db.shop.cluster", 2), std::pair("db.blog.cluster", 4)}) {
    const auto answers = zone.answer({.name = name, .type = 1}, random).answers;
    const bool is_right = answers.size() == 1 && std::get<dns::Ipv4>(answers[0].data)[3] == host;
    CHECK(is_right);
  }
}

}  // namespace cluster::proxy
