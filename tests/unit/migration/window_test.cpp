// Connects a client's `StepWindow` to an agent's `NumberedSteps`, over a link that reorders steps.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/volumes/operations/numbered_steps.hpp"
#include "base/random.hpp"
#include "client/volumes/volume_backups/step_window.hpp"
#include "tests/catch.hpp"

namespace cluster::test {
namespace {

// The operation echoes numbers: it takes those that are written, and counts up for reads.
struct WindowedLink {
  backups::PendingResponse send(const wire::StepVolumeOperation& step) {
    const auto response = std::make_shared<std::optional<Result<wire::AdminBody>>>();
    under_way.emplace_back([this, step, response] {
      steps.add(now, step, [this, response](const Result<wire::AdminBody>& body) {
        *response = body;
        if (body->get<wire::VolumeOperationStatus>().is_done) ++done;
      });
    });
    return [this, response] {
      while (!*response) make_round_trip();
      return **response;
    };
  }

  void make_round_trip() {
    REQUIRE(++round_trips < 1000);
    auto arriving = std::exchange(under_way, {});
    if (has_faults && !arriving.empty() && random.chance(1, 3))
      std::swap(arriving[random.below(arriving.size())], arriving.back());
    for (const auto& deliver : arriving) {
      deliver();
      if (has_faults && random.chance(1, 8)) stall();
      work();
    }
  }
  void stall() {
    now += std::chrono::minutes(1);
    steps.serve(now, channel);
  }
  void work() {
    if (is_reading && carried.size() == done)
      REQUIRE(channel.send(Bytes(carried.emplace_back(std::to_string(done)))));
    steps.serve(now, channel);
    while (!is_reading && carried.size() < done) carried.emplace_back(channel.receive()->view());
  }

  const bool is_reading;
  const bool has_faults;
  Random random{1};
  Time now{};
  agentlib::OperationChannel channel{[] {}};
  agentlib::NumberedSteps steps{};
  std::vector<std::function<void()>> under_way{};
  std::vector<std::string> carried{};
  std::size_t done = 0;
  int round_trips = 0;
};

TEST_CASE("steps in flight take effect once each and in order", "[migration][sync]") {
  constexpr std::size_t count = 320;
  const bool is_reading = GENERATE(false, true);
  const bool has_faults = GENERATE(false, true);
  CAPTURE(is_reading, has_faults);
  WindowedLink link{is_reading, has_faults};
  backups::StepWindow window(std::bind_front(&WindowedLink::send, &link),
                             agentlib::NumberedSteps::window);
  std::vector<std::string> sent;
  std::vector<std::string> read;

  while (read.size() < count) {
    while (!window.is_full() && sent.size() < count) {
      sent.push_back(std::to_string(sent.size()));
      window.send({.step = is_reading ? wire::VolumeStep::read : wire::VolumeStep::write,
                   .data = Bytes(sent.back())});
    }
    const auto status = window.await_oldest().value();
    if (status.is_done) read.emplace_back(status.data.view());
  }

  CHECK((is_reading ? read : link.carried) == sent);
  if (!has_faults) CHECK(link.round_trips < 25);
}

}  // namespace
}  // namespace cluster::test
