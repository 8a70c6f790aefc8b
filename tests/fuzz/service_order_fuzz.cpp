// link: cluster::client
// runs: 20000
// The notes with the dependencies of a project's services, which its members can set. Each line is
// the note of one service, and these are named a, b, c and so on.
#include <cstddef>
#include <cstdint>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "client/teams/service_order.hpp"

using namespace cluster::calls;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream lines(std::string(data, data + size));
  const std::vector<std::string> names{"a", "b", "c", "d", "e"};
  std::map<std::string, std::string> notes;
  for (const std::string& name : names) std::getline(lines, notes[dependency_note_prefix + name]);
  const ServiceOrder order(notes, {});
  for (const std::string& name : names) {
    for (const std::string& other : order.all_dependencies(name))
      CLUSTER_CHECK(!order.all_dependencies(other).contains(name), "no two wait for each other");
    const ServiceOrder::Conditions direct = order.dependencies(name);
    const ServiceOrder again({{dependency_note_prefix + name, ServiceOrder::note_of(direct)}}, {});
    CLUSTER_CHECK(again.dependencies(name) == direct, "a note is read as it was written");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"b=healthy c=started? \nc=completed \nd=ready ", "b=ready e\na=unknown\nc= = ?"};
}
