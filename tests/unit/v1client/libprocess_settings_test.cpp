// The environment variables that users of Mesos' native library know.
#include "adapters/v1client/libprocess_settings.hpp"

#include <map>
#include <string>

#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

Environment with(const std::map<std::string, std::string>& variables) {
  return [&variables](const char* name) {
    const auto found = variables.find(name);
    return found == variables.end() ? nullptr : found->second.c_str();
  };
}

}  // namespace

TEST_CASE("TLS is off by default, and needs a CA when it is on", "[v1client]") {
  std::map<std::string, std::string> variables;
  CHECK(!*read_tls_settings(with(variables)));
  variables = {{"LIBPROCESS_SSL_ENABLED", "false"}, {"LIBPROCESS_SSL_KEY_FILE", "key"}};
  CHECK(!*read_tls_settings(with(variables)));
  variables["LIBPROCESS_SSL_ENABLED"] = "1";
  CHECK(read_tls_settings(with(variables)).error().context.find("LIBPROCESS_SSL_CA_FILE") !=
        std::string::npos);
  variables["LIBPROCESS_SSL_CERT_FILE"] = "chain";
  variables["LIBPROCESS_SSL_CA_FILE"] = "ca";
  const auto files = read_tls_settings(with(variables)).value();
  REQUIRE(files);
  CHECK(files->chain == "chain");
  CHECK(files->key == "key");
  CHECK(files->authorities == "ca");
  variables["LIBPROCESS_SSL_ENABLED"] = "yes";
  CHECK(!read_tls_settings(with(variables)));
}

TEST_CASE("a framework with a token needs no certificate, and half of one is refused",
          "[v1client]") {
  std::map<std::string, std::string> variables{{"LIBPROCESS_SSL_ENABLED", "true"},
                                               {"LIBPROCESS_SSL_CA_FILE", "ca"}};
  CHECK(read_tls_settings(with(variables)).value().value().authorities == "ca");
  variables["LIBPROCESS_SSL_CERT_FILE"] = "chain";
  CHECK(read_tls_settings(with(variables)).error().context.find("LIBPROCESS_SSL_KEY_FILE") !=
        std::string::npos);
}

TEST_CASE("others use the advertised address, or that at which a process listens", "[v1client]") {
  std::map<std::string, std::string> variables{{"LIBPROCESS_IP", "10.0.0.1"},
                                               {"LIBPROCESS_PORT", "8083"}};
  auto own = read_own_address(with(variables)).value();
  CHECK(own.listen == Endpoint{"10.0.0.1", 8083});
  CHECK(own.advertise == own.listen);
  variables["LIBPROCESS_ADVERTISE_IP"] = "192.0.2.1";
  variables["LIBPROCESS_ADVERTISE_PORT"] = "80";
  own = read_own_address(with(variables)).value();
  CHECK(own.listen == Endpoint{"10.0.0.1", 8083});
  CHECK(own.advertise == Endpoint{"192.0.2.1", 80});
  variables["LIBPROCESS_PORT"] = "http";
  CHECK(read_own_address(with(variables)).error().context.find("LIBPROCESS_PORT is 'http'") == 0);
}
