#include "client/jobs/upload_chunks.hpp"

#include <deque>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "api/model/uploads.hpp"
#include "api/wire/file_messages.hpp"

namespace cluster::calls {
namespace {

// So few leave room in the log for everything else.
constexpr std::size_t chunks_in_flight_max = 8;

using Checksums = std::set<std::string>;

// Stores the manifest, which keeps its chunks from being collected. Yields those that are missing.
// A removal may have been proposed just before, and only a second request is sure to see it.
Op<Checksums> store_manifest(Call call, wire::PutUploadChunk manifest, Checksums all) {
  const ChangeOptions unconditional;
  Checksums missing;
  for (int round = 0; round < 2 && missing != all; ++round) {
    const auto response = co_await call.change<wire::AdminBody>(manifest, unconditional);
    if (!response) co_return response.error();
    const auto listed = admin::expect<wire::LogChunk>(*response);
    if (!listed) co_return all;
    auto checksums = decode_upload_manifest(listed->data.view());
    if (!checksums) co_return checksums.error();
    missing = Checksums(checksums->begin(), checksums->end());
  }
  co_return missing;
}

Op<void> store_upload(Call call, wire::PutUploadChunk request, std::span<const Bytes> chunks) {
  request.data = chunks.back();
  const auto checksums = decode_upload_manifest(request.data.view()).value();
  auto missing =
      co_await store_manifest(call, request, Checksums(checksums.begin(), checksums.end()));
  if (!missing) co_return missing.error();
  const ChangeOptions unconditional;
  std::deque<Response<void>> open;
  for (std::size_t next = 0; next < checksums.size() || !open.empty();) {
    if (next < checksums.size() && open.size() < chunks_in_flight_max) {
      request.data = chunks[next];
      if (missing->erase(checksums[next++]) != 0)
        open.push_back(call.change<void>(request, unconditional));
      continue;
    }
    Response<void> oldest = std::move(open.front());
    open.pop_front();
    const auto stored = co_await oldest;
    if (!stored) co_return stored;
  }
  co_return Result<void>();
}

}  // namespace

Op<void> store_upload_chunks(Call call, wire::PutUploadChunk request, std::vector<Bytes> chunks) {
  for (std::size_t first = 0, last = 0; last < chunks.size(); ++last) {
    if (!decode_upload_manifest(chunks[last].view())) continue;
    const auto upload = std::span(chunks).subspan(first, last + 1 - first);
    const auto stored = co_await store_upload(call, request, upload);
    if (!stored) co_return stored;
    first = last + 1;
  }
  co_return Result<void>();
}

}  // namespace cluster::calls
