// link: cluster::wire
// No bytes crash the codec of executors' sockets, and whatever it understands can be encoded again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/executor_messages.hpp"
#include "base/check.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto message = wire::decode_executor_message({reinterpret_cast<const char*>(data), size});
  if (!message) return 0;
  const auto again = wire::decode_executor_message(wire::encode(*message).view());
  CLUSTER_CHECK(again && *again == *message, "a message is the same after encoding it");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const wire::ExecutorUpdate update{
      .id = "7",
      .status = {.task = TaskId("t"), .state = TaskState::running, .data = Bytes("data")}};
  const wire::ExecutorSocketMessage messages[] = {
      wire::SubscribeExecutor{.framework = FrameworkId("f"),
                              .executor = TaskId("e"),
                              .tasks = {TaskId("t"), TaskId("u")},
                              .updates = {update}},
      wire::ExecutorSubscribed{
          .agent = AgentId("a"), .hostname = "host", .spec = Bytes("specspec")},
      wire::ExecutorRefused{Error{Errc::closed, "gone"}},
      wire::LaunchInExecutor{TaskId("t"), Bytes("specspec")},
      wire::KillInExecutor{TaskId("t"), std::chrono::seconds(3)},
      update,
      wire::ExecutorUpdateStored{TaskId("t"), "7"},
      wire::ExecutorData{Bytes("data")},
      wire::ShutDownExecutor{std::chrono::seconds(3)},
  };
  std::vector<std::string> corpus;
  for (const auto& message : messages) corpus.emplace_back(wire::encode(message).view());
  return corpus;
}
