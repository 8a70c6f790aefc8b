// Tests what the kernel and HAProxy carry for the names of services.
#include "agentlib/network/proxy/service_plan.hpp"

#include "agentlib/network/proxy/outlier_detector.hpp"
#include "tests/catch.hpp"
#include "tests/unit/proxy/task_rows.hpp"

namespace cluster::proxy {
namespace {

using KernelRoutes = std::vector<KernelRoute>;

struct PlannedMachine {
  explicit PlannedMachine(DataPath path = DataPath::kernel, const char* block = "198.18.0.0/20")
      : book(*parse_block(block)),
        plan(routes, book, path, [this](const Listener&) { return listen_problem; }) {}
  void set(std::vector<wire::InstanceRow> rows) {
    changes = plan.update(routes.update({.rows = std::move(rows)}));
  }
  KernelRoutes kernel(const std::string& name) const {
    return changes.kernel.at(book.find(name).value());
  }

  std::string listen_problem;
  RouteTable routes{kernel_vantage()};
  AddressBook book;
  ServicePlan plan;
  ServiceChanges changes;
};

wire::InstanceRow loopback_row(const std::string& service) {
  return {.service = service,
          .address = "127.0.0.1",
          .ports = {{.port = 31000, .service_port = 8080, .own_port = 8080}},
          .is_ready = true};
}

}  // namespace

TEST_CASE("an alias maps its ports and passes all others", "[proxy][plan]") {
  std::vector rows{task_row("shop~a", 2), task_row("shop~b", 3)};
  rows[0].aliases = {{.name = "web", .ports = {{.port = 80, .target = 8080}}}};
  rows[1].aliases = {{.name = "WEB", .ports = {{.port = 80}}}, {.name = "a"}};
  PlannedMachine machine;
  machine.set(rows);
  CHECK(machine.kernel("shop~web") ==
        KernelRoutes{{.targets = {{"10.112.0.2"}, {"10.112.0.3"}}},
                     {.port = 80, .targets = {{"10.112.0.2", 8080}, {"10.112.0.3", 80}}}});
  CHECK(machine.changes.listeners.empty());

  // A service shares its name only if it lists it as an alias, too.
  CHECK(machine.kernel("shop~a") == KernelRoutes{{.targets = {{"10.112.0.2"}}}});
  rows[0].aliases = {{.name = "a"}};
  machine.set(rows);
  CHECK(machine.kernel("shop~a") == KernelRoutes{{.targets = {{"10.112.0.2"}, {"10.112.0.3"}}}});
}

TEST_CASE("without root, HAProxy carries an alias once its port is free", "[proxy][plan]") {
  wire::InstanceRow row = loopback_row("shop~app");
  row.aliases = {{.name = "web", .ports = {{.port = 8000, .target = 8080}}}};
  PlannedMachine machine(DataPath::haproxy, "127.64.0.0/20");
  machine.listen_problem = "taken";
  machine.set({row});
  CHECK(machine.changes.problems.size() == 3);
  CHECK(machine.plan.listeners().empty());

  machine.listen_problem.clear();
  machine.set({row});
  CHECK(machine.changes.problems.empty());
  CHECK_THAT(
      HaproxyPlan().configure(machine.plan.listeners(), {}),
      Catch::Contains("listen shop:web:8000\n  bind 127.64.0.2:8000\n  server s1 127.0.0.1:31000"));
}

TEST_CASE("HAProxy never carries clients to the task network beside the kernel", "[proxy][plan]") {
  PlannedMachine machine;
  machine.set({loopback_row("db")});
  CHECK(machine.kernel("db").back().proxy_port == 65001);

  wire::InstanceRow moved = task_row("db", 2);
  moved.ports = {{.port = 8080, .service_port = 8080}};
  machine.set({loopback_row("db"), moved});
  CHECK(machine.kernel("db").back() ==
        KernelRoute{.port = 8080, .targets = {{"10.112.0.2", 8080}}});
}

TEST_CASE("a service without an address gets one when another service ends", "[proxy][plan]") {
  PlannedMachine machine(DataPath::kernel, "198.18.0.0/30");
  machine.set({task_row("a", 2), task_row("b", 3)});
  REQUIRE(machine.changes.problems.size() == 1);
  CHECK(machine.changes.problems[0].service == "b");
  machine.set({task_row("b", 3)});
  CHECK(machine.kernel("b") == KernelRoutes{{.targets = {{"10.112.0.3"}}}});
}

TEST_CASE("unresponsive and unready instances are the last resort", "[proxy][plan]") {
  std::vector rows{task_row("db", 2), task_row("db", 3), task_row("db", 4)};
  rows[2].is_ready = false;
  rows[2].routes_unready = true;
  RouteTable routes(kernel_vantage());
  const auto targets = [&] { return routes.services().at("db").front().direct; };
  routes.update({.rows = rows});
  CHECK(routes.avoid({{"10.112.0.2", 80}}) == std::set<std::string>{"db"});
  CHECK(targets() == std::vector<Target>{{"10.112.0.3"}});
  routes.avoid({{"10.112.0.2", 80}, {"10.112.0.3", 80}});
  CHECK(targets() == std::vector<Target>{{"10.112.0.2"}, {"10.112.0.3"}});
  routes.update({.rows = {rows[2]}});
  CHECK(targets() == std::vector<Target>{{"10.112.0.4"}});
}

TEST_CASE("an instance is unresponsive from a failed probe to one that is answered",
          "[proxy][plan]") {
  const Target backend{"10.112.0.2", 80};
  const auto exists = [](const Target&) { return true; };
  const OutlierDetector::Round waiting{.unanswered = {{7, backend}}};
  OutlierDetector::Round failed = waiting;
  failed.failed_probes.insert(backend);
  OutlierDetector detector;
  CHECK(detector.on_round(waiting, exists).empty());
  CHECK(detector.on_round(waiting, exists).contains(backend));
  CHECK(detector.unresponsive().empty());
  CHECK(detector.on_round(failed, exists).contains(backend));
  CHECK(detector.unresponsive().contains(backend));
  CHECK(detector.on_round(waiting, exists).empty());
  CHECK(detector.unresponsive().empty());
  CHECK(detector.on_round(failed, [](const Target&) { return false; }).empty());
}

TEST_CASE("a flow is stale if no new one could take its way", "[proxy][plan]") {
  PlannedMachine machine;
  machine.set({task_row("stats", 2)});
  KernelPlan kernel(machine.book.block());
  kernel.change(machine.changes.kernel);
  const auto is_stale = [&](const char* destination, const Target& backend) {
    return kernel.is_stale(
        {.is_udp = true, .destination = {destination, 8125}, .backend = backend});
  };
  CHECK(!is_stale("198.18.0.1", {"10.112.0.2", 8125}));
  CHECK(is_stale("198.18.0.1", {"10.112.0.3", 8125}));
  CHECK(is_stale("198.18.0.1", {"198.18.15.254", 1}));  // It was refused before the instance ran.
  CHECK(is_stale("198.18.0.1", {"198.18.0.1", 8125}));  // It began while the rules were missing.
  CHECK(!is_stale("198.18.0.2", {"198.18.15.254", 1}));
  CHECK(!is_stale("198.18.16.1", {"10.112.0.3", 8125}));  // The block is another agent's.
}

}  // namespace cluster::proxy
