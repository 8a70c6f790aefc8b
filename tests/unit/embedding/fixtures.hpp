// What the tests of this folder share.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "cluster/testing.hpp"
#include "tests/catch.hpp"
#include "tests/unit/thread_count.hpp"

namespace cluster::embedding_test {

inline const CallOptions patient{.timeout = std::chrono::seconds(60)};

template <class T>
std::shared_ptr<T> share(Result<T> opened) {
  INFO((opened ? "" : opened.error().message()));
  REQUIRE(opened);
  return std::make_shared<T>(*std::move(opened));
}

inline std::shared_ptr<Runtime> start_runtime(RuntimeOptions options = {}) {
  options.security = Insecure{};
  return std::make_shared<Runtime>(Runtime::threads(std::move(options)));
}

template <class T>
bool fails_with(const Result<T>& result, Errc code) {
  return !result && result.error().code == code;
}

inline std::ptrdiff_t count_files(const char* directory) {
  return std::distance(std::filesystem::directory_iterator(directory), {});
}
using test::count_threads;
using test::threads_fall_to;

inline bool eventually(const std::function<bool()>& is_true) {
  const auto end = std::chrono::steady_clock::now() + patient.timeout;
  while (!is_true()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

inline LogHostOptions host_options_of(const LogOptions& log) {
  return {.directory = log.directory,
          .cluster = log.cluster,
          .self = log.self,
          .listen = log.members.front().endpoint};
}

struct CountingState final : ReplicatedState {
  Result<Bytes> apply(const Entry&) override {
    if (on_apply) on_apply();
    return Bytes(prefix + std::to_string(++count));
  }
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob(
        [text = std::to_string(count)](SnapshotWriter& to) { return to.write(text); });
  }
  Result<void> restore(SnapshotReader& from) override {
    std::string text;
    for (;;) {
      const auto part = from.read(32);
      if (!part) return part.error();
      if (part->empty()) break;
      text += part->view();
    }
    count = std::stoi(text);
    return {};
  }

  int count = 0;
  std::string prefix;
  std::function<void()> on_apply;
};

}  // namespace cluster::embedding_test
