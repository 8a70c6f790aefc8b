// Typed documents and indexes in states, views, copies and snapshots.
#include <array>
#include <thread>

#include "api/model/failure_notice.hpp"
#include "base/random.hpp"
#include "master/state/copy.hpp"
#include "master/state/document_index.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/planner/world.hpp"

namespace cluster {
namespace {

IndexTerms size_terms(const ServiceRecord& service) {
  if (service.instances == 0) return {};
  return {number_term(service.instances), "any", "any"};
}
constexpr DocumentIndex<documents::services, size_terms> services_by_size{"services by size"};

std::vector<std::string> names_of_size(const auto& source, std::uint64_t size) {
  std::vector<std::string> names;
  for (const auto& service : services_by_size.lookup(source, number_term(size)))
    names.push_back(service.key());
  return names;
}

struct DocumentWorld : planner::PlannerWorld {
  void store(const std::string& name, std::uint32_t instances) {
    const DocumentRecord* known = state.documents().get(document_of_service(name));
    apply(documents::services.write(name, {.name = name, .instances = instances},
                                    known == nullptr ? 0 : known->revision));
  }
  void store_text(const std::string& name, const char* text) {
    apply(SetDocument{.name = name, .value = Bytes(text), .jobs = {}, .at = now});
  }
};

TEST_CASE("a state, its views and its copies decode a revision once", "[documents]") {
  DocumentWorld world;
  world.store("web", 2);
  const ClusterView view = world.state.view();
  const ClusterState copy = registry::copy_of(view);
  const StateReadCounts& counts = StateReadCounts::of_this_thread() = {};

  const auto first = documents::services.find(copy, "web");
  CHECK(documents::services.find(world.state, "web").get() == first.get());
  CHECK(documents::services.find(view, "web").get() == first.get());
  CHECK(counts.decodes == 1);

  world.store("web", 3);
  CHECK(documents::services.find(world.state, "web")->instances == 3);
  CHECK(documents::services.find(view, "web")->instances == 2);
  CHECK(counts.decodes == 2);
}

TEST_CASE("a row that is changed by hand is decoded again", "[documents]") {
  DocumentRecord row{.name = "service/web", .value = Bytes(R"({"instances":2})")};
  const auto before = documents::services.read(&row);

  row.value = Bytes(R"({"instances":3})");
  CHECK(documents::services.read(&row)->instances == 3);
  row.name = "service/db";
  CHECK(documents::services.read(&row).key() == "db");
  CHECK(row == DocumentRecord{.name = row.name, .value = row.value});
  row = {};
  CHECK(before->instances == 2);
}

TEST_CASE("updates are conditional and leave foreign documents alone", "[documents]") {
  DocumentWorld world;
  world.store_text("service/newer", R"({"instances":3,"orbit":"low"})");
  world.store_text("service/broken", "{");
  const auto scale = [&](const char* name) {
    return documents::services.update(world.state, name,
                                      [](ServiceRecord& one) { one.instances = 5; });
  };

  CHECK_FALSE(scale("newer"));
  CHECK_FALSE(scale("broken"));
  CHECK(documents::services.find(world.state, "newer")->instances == 3);
  CHECK(documents::services.find(world.state, "newer").understood() == nullptr);
  CHECK_FALSE(documents::services.find(world.state, "broken").copy());
  CHECK(documents::services.keys(world.state).size() == 2);
  CHECK(documents::services.all(world.state).size() == 1);
  CHECK(services_by_size.lookup(world.state, "any").size() == 1);

  const SetDocument command = scale("web").value();
  world.apply(command);
  CHECK_FALSE(scale("web"));
  const auto events = world.state.apply(world.position.next(), command);
  CHECK(events.at(0).kind == ClusterEvent::Kind::refused);
}

TEST_CASE("a kind has no documents with similar names", "[documents]") {
  DocumentWorld world;
  for (const char* name : {"notices", "notices2", "service", "service/a", "services/a"})
    world.store_text(name, "{}");

  CHECK(documents::notices.keys(world.state) == std::vector<std::string>{""});
  CHECK(documents::services.keys(world.state.view()) == std::vector<std::string>{"a"});
  CHECK(names_of_size(world.state, 1) == std::vector<std::string>{"a"});
}

TEST_CASE("an index equals a scan after any changes, copies and restores", "[documents]") {
  DocumentWorld world;
  Random random(1);
  for (int step = 1; step <= 2000; ++step) {
    const std::string name = std::to_string(random.below(400));
    const auto known = documents::services.find(world.state, name);
    if (known && random.chance(1, 3)) {
      world.apply(RemoveDocument{document_of_service(name), known.revision()});
    } else {
      world.store(name, static_cast<std::uint32_t>(random.below(4)));
    }
    if (step % 50 != 0) continue;
    std::vector<std::string> scanned;
    for (const auto& [key, row] : world.state.documents()) {
      const ServiceRecord service = parse_service_record(row.value.view()).value();
      if (service.instances == 2) scanned.push_back(service.name);
    }
    REQUIRE(world.state.problem_of_indexes().empty());
    REQUIRE(names_of_size(world.state, 2) == scanned);
    REQUIRE(names_of_size(world.state.view(), 2) == scanned);
    REQUIRE(names_of_size(ClusterState(world.state), 2) == scanned);
    if (step % 500 != 0) continue;
    test::SnapshotText snapshot;
    world.state.begin_snapshot()(snapshot).value();
    world.store("lost", 2);
    world.state = ClusterState::restore(snapshot).value();
    REQUIRE(names_of_size(world.state, 2) == scanned);
  }
}

TEST_CASE("the check finds an index that depends on more than its rows", "[documents]") {
  static std::uint64_t calls = 0;
  static constexpr TableIndex<AgentRecord> impure{
      "impure", [](const AgentRecord&) { return IndexTerms{number_term(++calls)}; }};
  DocumentWorld world;
  world.add("a");

  CHECK(world.state.agents().terms(impure).size() == 1);
  CHECK(world.state.problem_of_indexes() == "the index \"impure\" differs from its table");
}

TEST_CASE("threads read one view while the state changes", "[documents]") {
  DocumentWorld world;
  for (int i = 0; i < 300; ++i) world.store(std::to_string(i), 2);
  const ClusterView view = world.state.view();
  std::array<std::size_t, 3> found{};
  {
    std::vector<std::jthread> readers;
    for (std::size_t& count : found)
      readers.emplace_back([&view, &count] { count = names_of_size(view, 2).size(); });
    for (const std::string& name : names_of_size(world.state, 2)) world.store(name, 3);
  }

  CHECK(found == std::array<std::size_t, 3>{300, 300, 300});
  CHECK(names_of_size(world.state, 2).empty());
}

}  // namespace
}  // namespace cluster
