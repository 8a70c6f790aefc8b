// Measures calls between copies. Three new copies with default settings, each a process, found a
// cluster from one secret. One calls another, and the third only votes.
//
//   calls_bench DIR calls SECONDS   The start, small calls under load, and their round trip.
//   calls_bench DIR inline SECONDS  The same with `deliver_on_node_thread`.
//   calls_bench DIR body MIB        One large body through `open_call`.
//   calls_bench DIR plain MIB       The same through a plain TLS stream.
//
// Prints one JSON line for each figure of one run. tools/bench repeats it, in turns with
// grpc_bench.
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <stdexcept>
#include <string>

#include "bench/calls/body.hpp"
#include "bench/calls/call_load.hpp"
#include "bench/calls/copies.hpp"
#include "bench/log/processes.hpp"
#include "bench/run_directory.hpp"
#include "cluster/node.hpp"

namespace bench {
namespace {

using cluster::Bytes;
using cluster::IncomingCall;
using cluster::Op;
using cluster::Work;

Op<Bytes> echo(IncomingCall call) { co_return call.body(); }

Op<Bytes> count_bytes(IncomingCall call) {
  std::size_t size = 0;
  while (true) {
    const auto part = co_await call.read();
    if (!part) co_return part.error();
    if (!*part) co_return Bytes(std::to_string(size));
    size += (*part)->size();
  }
}

Op<Bytes> tell_memory(IncomingCall) { co_return Bytes(std::to_string(peak_memory_mib())); }

std::string text_of(Op<Bytes> call) { return std::string(call.get().value().view()); }

// Runs `measure` in the calling copy once its first call is answered. It gets the callee's process,
// and the time since the first of the copies was started.
void with_copies(const std::string& directory, bool is_inline,
                 const std::function<void(Work&, pid_t callee, double start_s)>& measure) {
  const auto begin = Clock::now();
  run_three_copies(
      directory, {.deliver_on_node_thread = is_inline},
      [&](cluster::Node& node, const CopyPlace& place) {
        Work work = node.open_work({.member = std::array{"voter", "callee", "caller"}[place.index]})
                        .value();
        work.serve("echo", echo).value();
        work.serve("count", count_bytes).value();
        work.serve("memory", tell_memory).value();
        if (place.index < 2) return place.wait_for_end();
        work.call("callee", "echo").get().value();
        measure(work, place.earlier[1], micros(Clock::now() - begin) / 1e6);
      });
}

bool is_echo(const cluster::Result<Bytes>& response) {
  return response && response->size() == call_size;
}

void keep_calling(Work& work, const Bytes& body, CallLoad& load, Clock::time_point asked) {
  work.call("callee", "echo", body)
      .then([&work, &body, &load, asked](const cluster::Result<Bytes>& response) mutable {
        if (load.record(asked, is_echo(response))) keep_calling(work, body, load, asked);
      });
}

void measure_calls(const std::string& directory, bool is_inline, double length_s) {
  const char* name = is_inline ? "inline" : "cluster";
  with_copies(directory, is_inline, [&](Work& work, pid_t callee, double start_s) {
    if (!is_inline) std::printf("{\"bench\":\"start\",\"seconds\":%.3f}\n", start_s);
    const Bytes body(std::string(call_size, 'x'));
    for (const int callers : {busy_callers, 1}) {
      CallLoad load(callers, length_s, callee);
      for (int i = 0; i < callers; ++i) keep_calling(work, body, load, Clock::now());
      load.report(name, "continuation");
    }
    CallLoad load(1, length_s, callee);
    auto asked = Clock::now();
    while (load.record(asked, is_echo(work.call("callee", "echo", body).get()))) {
    }
    load.report(name, "blocking");
  });
}

BodyResult send_by_call(const std::string& directory, std::size_t parts) {
  auto& result = shared<BodyResult>();
  with_copies(directory, false, [&](Work& work, pid_t callee, double) {
    const Bytes part(std::string(body_part_size, 'x'));
    const auto cpu_us = [&] { return processor_micros(::getpid()) + processor_micros(callee); };
    const double cpu_before = cpu_us();
    const auto begin = Clock::now();
    cluster::OutgoingCall call = work.open_call("callee", "count");
    for (std::size_t i = 0; i < parts; ++i) call.write(part).get().value();
    if (text_of(call.response()) != std::to_string(parts * body_part_size))
      throw std::runtime_error("the body has arrived with another size");
    result = {.seconds = micros(Clock::now() - begin) / 1e6,
              .cpu_s = (cpu_us() - cpu_before) / 1e6,
              .sender_memory_mib = peak_memory_mib(),
              .receiver_memory_mib = std::stod(text_of(work.call("callee", "memory")))};
  });
  return result;
}

void measure_body(const std::string& directory, const std::string& mode, std::size_t mib) {
  const std::size_t parts = (mib << 20) / body_part_size;
  const BodyResult sent = mode == "body" ? send_by_call(directory, parts) : send_by_openssl(parts);
  std::printf(
      "{\"bench\":\"%s\",\"mib\":%zu,\"mib_per_s\":%.0f,\"cpu_s\":%.3f,\"sender_memory_mib\":%.1f,"
      "\"receiver_memory_mib\":%.1f}\n",
      mode.c_str(), mib, static_cast<double>(mib) / sent.seconds, sent.cpu_s,
      sent.sender_memory_mib, sent.receiver_memory_mib);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
  const std::string mode = argc == 4 ? argv[2] : "";
  const double amount = argc == 4 ? std::atof(argv[3]) : 0;
  const bool is_body = mode == "body" || mode == "plain";
  const bool is_calls = mode == "calls" || mode == "inline";
  if (!(is_body ? amount >= 1 : is_calls && amount > 0) || amount > 1e6) {
    std::fprintf(stderr, "usage: calls_bench DIR calls|inline SECONDS, or DIR body|plain MIB\n");
    return 2;
  }
  const std::string directory = bench::make_run_directory(argv[1], "calls_bench");
  bench::clean_up_on_signals(directory);
  const pid_t parent = ::getpid();
  int code = 0;
  try {
    is_body ? bench::measure_body(directory, mode, static_cast<std::size_t>(amount))
            : bench::measure_calls(directory, mode == "inline", amount);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "calls_bench: %s\n", error.what());
    code = 1;
  }
  if (::getpid() == parent) std::filesystem::remove_all(directory);
  return code;
}
