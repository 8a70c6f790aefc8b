#include "api/model/group_names.hpp"

#include <set>
#include <vector>

#include "tests/catch.hpp"

namespace cluster::operators {

TEST_CASE("groups of a login provider keep their names, and stay different", "[operator][access]") {
  const std::vector<std::string> names = {"web",     "Web Team", "Web%20Team", "Web%2520Team",
                                          "50% off", "50%",      "%25",        "% 20",
                                          "a  b ",   "a%2 0b",   "%2%20",      "%20%25 "};
  std::set<std::string> stored;
  for (const std::string& name : names) {
    CAPTURE(name);
    const std::string one = stored_group(name);
    CHECK(one.find(' ') == std::string::npos);
    CHECK(shown_name(one) == name);
    stored.insert(one);
  }
  CHECK(stored.size() == names.size());
}

TEST_CASE("a typed group is that of the provider", "[operator][access]") {
  CHECK(stored_principal("group:Web Team") == "group:" + stored_group("Web Team"));
  CHECK(stored_principal("group:Web%20Team") == stored_principal("group:Web Team"));
  CHECK(stored_principal("alice smith") == "alice smith");  // Users have no spaces.
}

}  // namespace cluster::operators
