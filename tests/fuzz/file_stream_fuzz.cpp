// link: cluster::agentlib
// runs: 5000
//
// Receives copies of files from a task that may send anything. Nothing may appear outside of the
// destination.
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "agentlib/retention/job_file_arrival.hpp"
#include "api/model/uploads.hpp"
#include "base/check.hpp"
#include "base/files/file_records.hpp"
#include "base/files/file_stream.hpp"
#include "base/files/whole_file.hpp"

namespace {

namespace fs = std::filesystem;
using namespace cluster::agentlib;

std::string make_directory() {
  std::string pattern = fs::temp_directory_path() / "cluster-fuzz-XXXXXX";
  CLUSTER_CHECK(::mkdtemp(pattern.data()) != nullptr, "there is a temporary directory", errno);
  return pattern;
}

// Random bytes are seldom records, so the input chooses among likely ones.
void write_records(int file, const std::uint8_t* data, std::size_t size) {
  static const std::string names[] = {"a", "b",   "..",   ".",
                                      "",  "a/b", "/etc", std::string("a\0", 2)};
  static constexpr FileRecord::Kind kinds[] = {FileRecord::directory, FileRecord::directory,
                                               FileRecord::up,        FileRecord::file,
                                               FileRecord::link,      FileRecord::end};
  RecordWriter writer(file);
  for (std::size_t i = 0; i + 1 < size; i += 2) {
    const FileRecord record{.kind = kinds[data[i] % std::size(kinds)],
                            .mode = data[i + 1],
                            .name = names[data[i + 1] % std::size(names)],
                            .target = names[data[i + 1] / 8 % std::size(names)]};
    writer.put(record);
    if (record.kind != FileRecord::file) continue;
    if (data[i] % 2 == 0) writer.put_hole(1 + data[i + 1]);
    writer.put_piece("text", 4);
    if (data[i] % 16 != 0) writer.put_piece(nullptr, 0);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // Uploads are such streams in chunks.
  const cluster::ByteView input(reinterpret_cast<const char*>(data), size);
  static_cast<void>(cluster::decode_upload_chunk(input));
  static_cast<void>(cluster::decode_upload_manifest(cluster::decode_stored_chunk(input).chunk));
  std::string joined;
  for (const cluster::Bytes& chunk : cluster::split_upload(input)) {
    if (const auto part = cluster::decode_upload_chunk(chunk.view())) joined += part->view();
  }
  CLUSTER_CHECK(joined == input, "the chunks of an upload have its bytes");

  const std::string parent = make_directory();
  const std::string target = parent + "/target";
  fs::create_directory(target);
  const int file = ::memfd_create("stream", MFD_CLOEXEC);
  // In the files of jobs, a byte precedes each stream.
  const bool is_of_jobs = size > 0 && data[0] >= 128;
  if (is_of_jobs) write_all(file, data[0] >= 192 ? "s" : "t");
  if (size > 0 && data[0] % 4 == 0) {
    CLUSTER_CHECK(::write(file, data + 1, size - 1) == static_cast<ssize_t>(size - 1),
                  "memory takes the input", errno);
  } else if (size > 0) {
    write_records(file, data + 1, size - 1);
  }
  if (is_of_jobs) write_all(file, ".");
  ::lseek(file, 0, SEEK_SET);
  if (is_of_jobs) {
    receive_job_files(file, target, {{.task = "a"}, {.task = "b"}}, [](const std::string&) {});
  } else {
    receive_files(file, {.path = target}, [](const std::string&) {});
  }
  ::close(file);
  CLUSTER_CHECK(std::distance(fs::directory_iterator(parent), fs::directory_iterator()) == 1,
                "a copy stays in its destination");
  std::error_code error;
  fs::permissions(target, fs::perms::owner_all, error);
  fs::remove_all(parent, error);
  return 0;
}
