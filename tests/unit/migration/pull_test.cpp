// Runs `SyncPull` against the real operation of a source.
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "agentlib/volumes/operations/volume_procedure.hpp"
#include "agentlib/volumes/sync/sync_pull.hpp"
#include "api/wire/exec_messages.hpp"
#include "base/files/whole_file.hpp"
#include "tests/catch.hpp"

namespace cluster::agentlib {
namespace {

struct PulledSource {
  PulledSource() {
    REQUIRE(::mkdtemp(base.data()) != nullptr);
    std::filesystem::create_directories(base + "/volumes/data");
  }
  ~PulledSource() { remove_mirrored(base); }

  Result<wire::AdminBody> serve(const wire::AdminBody& request) {
    if (const auto* start = request.get_if<wire::StartVolumeOperation>()) {
      channel.emplace([this] {
        ++changes;
        changes.notify_all();
      });
      thread = std::jthread([this, asked = *start] {
        const auto hold = [this](const std::vector<std::string>&, IfInUse) { return held; };
        channel->end(VolumeProcedure(asked, *channel, {base, "", hold, {}}).run());
      });
      return wire::AdminBody(wire::Done{});
    }
    for (;;) {
      const int seen = changes;
      if (const auto status = channel->serve(request.get<wire::StepVolumeOperation>()))
        return *status ? Result<wire::AdminBody>(**status) : status->error();
      changes.wait(seen);
    }
  }

  // Makes two passes, between which the volume changes.
  Result<void> copy() {
    Result<void> result;
    {
      SyncPull pull(
          [this](const wire::AdminBody& request, const SyncPull::OnResponse& respond) {
            const auto response = serve(request);
            respond(++requests == lost ? Error{Errc::timed_out, "lost"} : response);
          },
          "data", base + "/copy");
      result = pull.connect();
      for (const bool is_last : {false, true}) {
        if (!result) break;
        std::ofstream(base + "/volumes/data/log", std::ios::app)
            << std::string(1'200'000, static_cast<char>(requests));
        if (const auto done = pull.pass(is_last); !done) result = done.error();
      }
    }
    thread = {};
    return result;
  }
  bool is_equal() const {
    return read_file(base + "/copy/log").value() == read_file(base + "/volumes/data/log");
  }

  // Each pass syncs its whole file system, which is quick only in memory.
  std::string base = "/dev/shm/cluster-pull-XXXXXX";
  Result<HeldVolumes> held = HeldVolumes();
  int requests = 0;
  int lost = 0;  // The number of the request whose response is lost.
  std::atomic<int> changes = 0;
  std::optional<OperationChannel> channel;
  std::jthread thread;
};

TEST_CASE("a pull fails if any response is lost, and the next one completes the copy", "[moves]") {
  PulledSource whole;
  REQUIRE(whole.copy().has_value());
  REQUIRE(whole.is_equal());
  for (int lost = 1; lost < whole.requests; ++lost) {  // Nobody awaits the last, which closes.
    CAPTURE(lost);
    PulledSource source;
    source.lost = lost;

    REQUIRE_FALSE(source.copy().has_value());

    REQUIRE(source.copy().has_value());
    REQUIRE(source.is_equal());
  }
}

TEST_CASE("the last pass of a pull fails while a task uses the volume", "[moves]") {
  PulledSource source;
  source.held = Error{Errc::permission, "a running task uses it"};

  CHECK(source.copy().error().code == Errc::permission);
}

}  // namespace
}  // namespace cluster::agentlib
