// Tests what is known about HAProxy without asking it.
#include "agentlib/network/proxy/haproxy.hpp"

#include <cstdlib>

#include <filesystem>
#include <fstream>

#include "tests/catch.hpp"

namespace cluster::proxy {

TEST_CASE("the configuration tells where HAProxy listens", "[proxy]") {
  std::string directory = std::filesystem::temp_directory_path() / "haproxy-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  CHECK(Haproxy(directory).places().empty());
  std::ofstream(directory + "/haproxy.cfg")
      << "frontend a\n  bind 127.0.0.1:80\nfrontend b\n  bind [::]:5432 v4v6\n"
         "frontend c\n  bind [::]:443 v4v6 ssl crt certs\n";
  CHECK(Haproxy(directory).places() ==
        std::set<std::string>{"127.0.0.1:80", "[::]:443", "[::]:5432"});
  std::filesystem::remove_all(directory);
}

}  // namespace cluster::proxy
