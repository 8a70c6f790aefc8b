#include "node/gateway/web/calls/transfers.hpp"

#include <memory>
#include <utility>
#include <vector>
#include "api/wire/input_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/spec_rules.hpp"
#include "client/backups/master_backup.hpp"
#include "client/jobs/upload_chunks.hpp"
#include "client/transfers/file_upload.hpp"
#include "cluster/project_names.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/change_json.hpp"
#include "node/gateway/web/response_tables.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t unread_backup_max = 2u << 20;
constexpr Duration backup_poll_interval = std::chrono::milliseconds(10);

// Blocks while the client is behind.
class BackupResponse final : public SnapshotWriter {
 public:
  BackupResponse(const calls::Call& call, const WebCall& web) : call_(call), web_(web) {}

  Result<void> write(ByteView data) override {
    if (!out_)
      out_ = web_.reply->stream(
          {.content_type = "application/octet-stream", .headers = {{"Cache-Control", "no-store"}}});
    bool is_open = out_->write(std::string(data));
    while (is_open && out_->waiting_bytes() > unread_backup_max) {
      is_open = call_.sleep(backup_poll_interval).get() && out_->write({});
    }
    if (is_open) return {};
    return Error{Errc::cancelled, "the client has left"};
  }

  void finish(const Result<void>& result) {
    if (!out_) return web_.refuse(result.error());
    result ? out_->close() : out_->abort();
  }

 private:
  const calls::Call& call_;
  const WebCall& web_;
  std::shared_ptr<HttpStream> out_;
};

}  // namespace

const FieldTable<std::string>& uploaded_table() {
  using Row = std::string;
  static const auto& table =
      *new FieldTable<Row>("Uploaded", "A stored file.", {{"digest", std::identity()}});
  return table;
}

Op<std::string> parse_job_spec(calls::Call call, WebCall web) {
  std::string json;
  auto parsing = call.blocking([&]() -> Result<void> {
    if (auto fits = check_size_of_arguments(web); !fits) return fits;
    const auto spec = JobSpec::parse(
        web.request.body, {.parameters = job_parameters_of(web),
                           .file_name = web.parameter("file_name"),
                           .any_service_name = http::flag_of(web.request, "any_service_name")});
    if (!spec) return spec.error();
    json = record_to_json(*spec);
    return {};
  });
  const auto parsed = co_await parsing;
  if (!parsed) co_return parsed.error();
  co_return json;
}

Op<std::string> store_upload(calls::Call call, WebCall web) {
  wire::PutUploadChunk request{.role = web.parameter("role"),
                               .job = qualified_name(call.project(), web.parameter("job"))};
  if (request.role == "*") request.role.clear();
  if (std::string problem = rules::problem_of_role(request.role);
      !request.role.empty() && !problem.empty()) {
    co_return Error{Errc::invalid_argument, std::move(problem)};
  }
  std::vector<Bytes> chunks;
  auto packing = call.blocking([&]() -> Result<void> {
    auto made = transfers::pack_file(web.request.body, http::flag_of(web.request, "executable"));
    if (!made) return std::move(made).error();
    chunks = *std::move(made);
    return {};
  });
  const auto packed = co_await packing;
  if (!packed) co_return packed.error();
  const auto stored = co_await calls::store_upload_chunks(call, request, chunks);
  if (!stored) co_return stored.error();
  co_return uploaded_table().json(sha256_hex(chunks.back().view()));
}

Op<std::string> send_backup(calls::Call call, WebCall web) {
  BackupResponse response(call, web);
  const std::vector<Endpoint> masters = call.masters();
  auto sending = call.blocking([&]() -> Result<void> {
    if (auto empty = expect_no_fields(web); !empty) return empty;
    const auto head = calls::copy_master_backup(call, masters.front(), response);
    return head ? Result<void>() : head.error();
  });
  const auto sent = co_await sending;
  response.finish(sent);
  co_return std::string();
}

}  // namespace cluster::gateway
