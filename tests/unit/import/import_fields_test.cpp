#include <fstream>
#include <iterator>
#include <span>
#include <sstream>

#include "adapters/chronos/job_fields.hpp"
#include "adapters/ecs/definition/fields.hpp"
#include "adapters/import/aurora/aurora_fields.hpp"
#include "adapters/import/compose/compose_fields.hpp"
#include "adapters/import/kubernetes/kubernetes_fields.hpp"
#include "adapters/import/nomad/nomad_fields.hpp"
#include "adapters/import/slurm/slurm_fields.hpp"
#include "adapters/marathon/fields.hpp"
#include "tests/catch.hpp"

namespace cluster::importing {
namespace {

using json::FieldGroup;

// "`a`, `b`"
std::string names_of(const FieldTable& table, Support support) {
  std::string names;
  for (const FieldGroup& group : table.groups) {
    if (group.support != support || group.why.ends_with("writes it")) continue;
    std::istringstream words{std::string(group.names)};
    for (std::string word; words >> word;) names += (names.empty() ? "`" : ", `") + word + "`";
  }
  return names;
}

std::string section(const std::string& title, std::span<const FieldTable* const> tables) {
  std::string text =
      "### " + title + "\n\n| object | without effect | not supported |\n|---|---|---|\n";
  for (const FieldTable* table : tables) {
    const std::string without_effect = names_of(*table, Support::without_effect);
    const std::string unsupported = names_of(*table, Support::unsupported);
    if (without_effect.empty() && unsupported.empty()) continue;
    text +=
        "| " + std::string(table->object) + " | " + without_effect + " | " + unsupported + " |\n";
  }
  return text;
}

}  // namespace

TEST_CASE("the documentation lists the fields that are not converted", "[import]") {
  std::ifstream file(CLUSTER_DOCS + std::string("/applications/import.md"));
  const std::string docs{std::istreambuf_iterator<char>(file), {}};
  const std::string expected =
      section("Kubernetes", kubernetes::all) + "\n" +
      section("Docker Compose", compose::all_fields) + "\n" + section("Nomad", nomad::all_fields) +
      "\n" + section("Marathon", marathon::all_fields) + "\n" +
      section("Chronos", chronos::all_fields) + "\n" + section("Slurm", slurm::all_fields) + "\n" +
      section("Amazon ECS", ecs::all_fields) + "\n" + section("Aurora", aurora::all_fields);
  const std::size_t begin = docs.find("### Kubernetes");
  REQUIRE(begin != docs.npos);
  CHECK(docs.substr(begin) == expected);
}

TEST_CASE("each field belongs to one group of its table", "[import]") {
  for (const std::span<const FieldTable* const> tables :
       {std::span<const FieldTable* const>(kubernetes::all),
        std::span<const FieldTable* const>(compose::all_fields),
        std::span<const FieldTable* const>(nomad::all_fields),
        std::span<const FieldTable* const>(marathon::all_fields),
        std::span<const FieldTable* const>(chronos::all_fields),
        std::span<const FieldTable* const>(slurm::all_fields),
        std::span<const FieldTable* const>(ecs::all_fields),
        std::span<const FieldTable* const>(aurora::all_fields)}) {
    for (const FieldTable* table : tables) {
      for (const FieldGroup& group : table->groups) {
        std::istringstream words{std::string(group.names)};
        for (std::string word; words >> word;) {
          INFO(table->object << ": " << word);
          const json::FieldGroup found = json::find_field(*table, word).value();
          CHECK(found.names == group.names);
          CHECK(found.support == group.support);
          CHECK(found.why == group.why);
        }
      }
    }
  }
}

}  // namespace cluster::importing
