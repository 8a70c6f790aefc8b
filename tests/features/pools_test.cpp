#include <future>
#include <memory>
#include <mutex>

#include "cluster/machine_provider.hpp"
#include "tests/features/lean_node.hpp"

namespace cluster::test {

namespace {

struct RecordingProvider : MachineProvider {
  Result<std::string> create(const MachineRequest& request, const std::stop_token&) override {
    std::call_once(first, [&] { type.set_value(request.type); });
    return request.machine;
  }
  Result<std::vector<ProvidedMachine>> list(const MachineRequest&,
                                            const std::stop_token&) override {
    return std::vector<ProvidedMachine>();
  }
  Result<void> remove(const MachineRequest&, const std::stop_token&) override { return {}; }

  std::once_flag first;
  std::promise<std::string> type;
};

}  // namespace

TEST_CASE("with only that feature, a pool asks its provider for a machine", "[features]") {
  LeanNode lean;
  const auto provider = std::make_shared<RecordingProvider>();
  auto asked = provider->type.get_future();
  lean.options.machine_providers = [provider](const std::string&) { return provider; };
  const Client client = lean.open({NodeFeature::pools()});

  value_of(client.pool_api().set({.name = "workers",
                                  .provider = "test",
                                  .types = {{.name = "small", .resources = "cpus:1;mem:1024"}},
                                  .machines_min = 1}));

  REQUIRE(asked.wait_for(std::chrono::minutes(1)) == std::future_status::ready);
  CHECK(asked.get() == "small");
}

}  // namespace cluster::test
