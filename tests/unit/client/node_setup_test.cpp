#include "cluster/node_setup.hpp"

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster {

TEST_CASE("an agent's resources can be reserved for roles", "[setup]") {
  const char* in_json = R"([{"name":"cpus","type":"SCALAR","scalar":{"value":4},"role":"eng"},
      {"name":"mem","type":"SCALAR","scalar":{"value":1024},
       "reservations":[{"type":"STATIC","role":"eng"}]},
      {"name":"cpus","type":"SCALAR","scalar":{"value":8},"role":"*"},
      {"name":"ports","type":"RANGES","ranges":{"range":[{"begin":1,"end":2}]}}])";
  for (const char* text : {"cpus(eng):4;mem(eng):1GiB;cpus:8;ports(*):[1-2]", in_json}) {
    const auto all = OfferedResources::parse(text);
    REQUIRE(all);
    CHECK(all->unreserved == *Resources::parse("cpus:8;ports:[1-2]"));
    CHECK(all->reserved ==
          std::map<std::string, Resources>{{"eng", *Resources::parse("cpus:4;mem:1024")}});
  }
  CHECK(OfferedResources::parse("")->unreserved.empty());
}

TEST_CASE("wrong resources of an agent are refused with their place", "[setup]") {
  const auto why = [](const char* text) { return OfferedResources::parse(text).error().context; };
  CHECK(why("cpus(eng):4;mem(eng):x").find("column 22") != std::string::npos);
  CHECK(why("cpus(eng:4").find("'(' without ')'") != std::string::npos);
  CHECK(why("cpus(a//b):4").find("has an empty part") != std::string::npos);
  CHECK(why("cpus:4;cpus:4").find("given twice") != std::string::npos);
  CHECK(why("[{}]").starts_with("entry 1: write {"));
  CHECK(why(R"([{"name":"cpus","type":"SCALAR","scalar":{"value":-1}}])") ==
        "entry 1: an amount or a range is below 0");
  CHECK(why("[1") == "it begins like a JSON array, and is none");
}

TEST_CASE("a node's directory can be inspected while the node runs", "[setup]") {
  test::EmbeddedCluster cluster(1, 0);
  const std::string directory = cluster.folder + "/0";

  const NodeDirectory used = test::value_of(NodeDirectory::inspect(directory));

  CHECK_FALSE(used.is_new);
  CHECK_FALSE(used.is_copy);
  CHECK(std::filesystem::is_socket(node_socket_in(directory)));
  CHECK(test::value_of(NodeDirectory::inspect(cluster.folder + "/missing")).is_new);
}

}  // namespace cluster
