// Measures gRPC's C++ library under the loads of calls_bench: unary calls between two processes,
// with mutual TLS. tools/bench builds it if libgrpc++-dev is installed.
//
//   grpc_bench CERTIFICATE KEY SECONDS
//
// It uses the classes that generated code uses, with raw bytes instead of protobuf, and without
// deadlines, retries or channelz. "grpc_queue" has one completion queue and one thread at each end,
// and "grpc_callback" uses the callback API.
#include <absl/synchronization/mutex.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/client_unary_call.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#include <grpcpp/support/async_unary_call.h>
#include <grpcpp/support/client_callback.h>

#include <cstdio>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bench/calls/call_load.hpp"
#include "bench/log/processes.hpp"

namespace bench {
namespace {

using grpc::ByteBuffer;
using grpc::internal::RpcMethod;

constexpr const char* method_name = "/bench.Echo/Echo";

struct Setup {
  std::string certificate;  // Both ends show and trust this one.
  std::string key;
  double seconds = 0;
  bool has_queue = false;
  std::string address;
};

class EchoService final : public grpc::Service {
 public:
  explicit EchoService(bool has_queue) {
    AddMethod(new grpc::internal::RpcServiceMethod(method_name, RpcMethod::NORMAL_RPC, nullptr));
    if (has_queue) {
      MarkMethodRaw(0);
    } else {
      MarkMethodRawCallback(0,
                            new grpc::internal::CallbackUnaryHandler<ByteBuffer, ByteBuffer>(echo));
    }
  }
  using grpc::Service::RequestAsyncUnary;

 private:
  static grpc::ServerUnaryReactor* echo(grpc::CallbackServerContext* context,
                                        const ByteBuffer* body, ByteBuffer* response) {
    *response = *body;
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }
};

struct Incoming {
  grpc::ServerContext context;
  grpc::ServerAsyncResponseWriter<ByteBuffer> writer{&context};
  ByteBuffer body;
  bool is_answered = false;
};

void serve_queue(EchoService& service, grpc::ServerCompletionQueue& queue) {
  const auto expect = [&](std::optional<Incoming>& slot) {
    Incoming& call = slot.emplace();
    service.RequestAsyncUnary(0, &call.context, &call.body, &call.writer, &queue, &queue, &slot);
  };
  std::vector<std::optional<Incoming>> slots(2 * std::size_t{busy_callers});
  for (auto& slot : slots) expect(slot);
  void* tag = nullptr;
  for (bool is_good = false; queue.Next(&tag, &is_good);) {
    auto& slot = *static_cast<std::optional<Incoming>*>(tag);
    if (!is_good || std::exchange(slot->is_answered, true)) {
      expect(slot);
    } else {
      slot->writer.Finish(slot->body, grpc::Status::OK, tag);
    }
  }
}

void serve(const Setup& setup) {
  grpc::SslServerCredentialsOptions tls(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  tls.pem_root_certs = setup.certificate;
  tls.pem_key_cert_pairs = {{setup.key, setup.certificate}};
  EchoService service(setup.has_queue);
  grpc::ServerBuilder builder;
  builder.AddListeningPort(setup.address, grpc::SslServerCredentials(tls));
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  builder.RegisterService(&service);
  const auto queue = setup.has_queue ? builder.AddCompletionQueue() : nullptr;
  const auto server = builder.BuildAndStart();
  if (server) queue ? serve_queue(service, *queue) : server->Wait();
}

std::shared_ptr<grpc::Channel> channel_of(const Setup& setup) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  const auto tls = grpc::SslCredentials({setup.certificate, setup.key, setup.certificate});
  return grpc::CreateCustomChannel(setup.address, tls, arguments);
}

class Callers {
 public:
  explicit Callers(const Setup& setup)
      : channel_(channel_of(setup)), method_(method_name, RpcMethod::NORMAL_RPC, channel_) {}

  bool connect() {
    return channel_->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(30));
  }

  void run_blocking(CallLoad& load) {
    Caller caller;
    do {
      caller.status = grpc::internal::BlockingUnaryCall(channel_.get(), method_, caller.begin(),
                                                        body_, &caller.response);
    } while (caller.record(load));
  }

  void run_queue(CallLoad& load) {
    const auto call = [this](Caller& caller) {
      auto* reader = grpc::internal::ClientAsyncResponseReaderHelper::Create<ByteBuffer>(
          channel_.get(), &queue_, method_, caller.begin(), body_);
      reader->StartCall();
      reader->Finish(&caller.response, &caller.status, &caller);
    };
    for (int i = 0; i < load.callers(); ++i) call(callers_.emplace_back());
    void* tag = nullptr;
    bool is_good = false;
    for (int open = load.callers(); open > 0 && queue_.Next(&tag, &is_good);) {
      Caller& caller = *static_cast<Caller*>(tag);
      caller.record(load) ? call(caller) : void(--open);
    }
  }

  void start_callbacks(CallLoad& load) {
    for (int i = 0; i < load.callers(); ++i) keep_calling(callers_.emplace_back(), load);
  }

 private:
  struct Caller {
    grpc::ClientContext* begin() { return &context.emplace(); }
    bool record(CallLoad& load) {
      return load.record(asked, status.ok() && response.Length() == call_size);
    }

    std::optional<grpc::ClientContext> context;
    ByteBuffer response;
    grpc::Status status;
    Clock::time_point asked = Clock::now();
  };

  void keep_calling(Caller& caller, CallLoad& load) {
    grpc::internal::CallbackUnaryCall(channel_.get(), method_, caller.begin(), &body_,
                                      &caller.response,
                                      [this, &caller, &load](grpc::Status status) {
                                        caller.status = std::move(status);
                                        if (caller.record(load)) keep_calling(caller, load);
                                      });
  }

  const std::shared_ptr<grpc::Channel> channel_;
  const RpcMethod method_;
  const grpc::Slice bytes_{std::string(call_size, 'x')};
  const ByteBuffer body_{&bytes_, 1};
  grpc::CompletionQueue queue_;
  std::deque<Caller> callers_;
};

bool measure(const Setup& setup) {
  const char* name = setup.has_queue ? "grpc_queue" : "grpc_callback";
  const Child callee([&](const std::function<void()>&) { serve(setup); });
  Child caller([&](const std::function<void()>&) {
    Callers callers(setup);
    if (!callers.connect()) std::_Exit(1);
    for (const int count : {busy_callers, 1}) {
      CallLoad load(count, setup.seconds, callee.id());
      setup.has_queue ? callers.run_queue(load) : callers.start_callbacks(load);
      load.report(name, "continuation");
    }
    CallLoad load(1, setup.seconds, callee.id());
    callers.run_blocking(load);
    load.report(name, "blocking");
  });
  return caller.wait(60 + 4 * setup.seconds);
}

std::string read_file(const char* path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
  bench::Setup setup;
  if (argc == 4) {
    setup.certificate = bench::read_file(argv[1]);
    setup.key = bench::read_file(argv[2]);
    setup.seconds = std::atof(argv[3]);
  }
  if (setup.certificate.empty() || setup.key.empty() || setup.seconds <= 0) {
    std::fprintf(stderr,
                 "usage: grpc_bench CERTIFICATE KEY SECONDS, with PEM files for 127.0.0.1\n");
    return 2;
  }
  // Debian's Abseil has this debugging aid switched on.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  for (const bool has_queue : {true, false}) {
    setup.has_queue = has_queue;
    setup.address = "127.0.0.1:" + std::to_string(bench::free_ports(1)[0]);
    if (bench::measure(setup)) continue;
    std::fprintf(stderr, "grpc_bench: the callers have failed\n");
    return 1;
  }
}
