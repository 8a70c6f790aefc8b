// Does the work on files at both ends of a copy of `StateFiles`. Below the state's transfer
// directory, each log has these, where ID is CLUSTER-LOG:
//
//   ID.outgoing  links to the files that are being sent
//   ID.held      links to the receiver's own files, until it knows which of them it can use
//   ID.next      the usable files, while they get their new names
//   ID.incoming  the copy so far. Only this one outlasts a failure or a restart
//
// The links are in a subdirectory, because `link_files` may leave temporary files beside it.
//
// Threads: the log's background queue, unless stated otherwise.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replog/copy/chunk_pipe.hpp"
#include "replog/copy/copy_head.hpp"
#include "replog/state/checkpoint.hpp"
#include "replog/storage/file_tree.hpp"

namespace cluster::replog {

class TransferDirectory {
 public:
  using Progress = std::function<Result<void>()>;  // An error ends the work.
  struct Plan {
    std::uint64_t reused = 0;
    std::uint64_t missing = 0;
    std::uint64_t outdated = 0;  // Bytes of the own state that the copy does not use.
  };

  // Returns null for a state without files. Removes the links that an earlier process has left.
  static Result<std::shared_ptr<TransferDirectory>> open(DurableState&, const StateOwner&,
                                                         std::optional<std::uint64_t> free_min);
  TransferDirectory(FileTree&, std::string root, const StateOwner&,
                    std::optional<std::uint64_t> free_min);

  // Any thread.
  std::string outgoing() const { return prefix_ + "outgoing/files"; }
  std::string held() const { return prefix_ + "held/files"; }
  std::string incoming() const { return prefix_ + "incoming"; }
  DiskSpace space() const { return tree_.space(root_); }
  std::uint64_t spare() const { return space().spare(free_min_); }
  Result<void> clear(const std::string& directory) const;  // Afterwards only its parent exists.
  void remove(const std::string& directory) const;

  // Writes the head with the list of `outgoing`, and the bytes that the receiver lacks.
  Result<void> send(CopyHead, ByteView held_files, ChunkWriter&);

  // The receiver's steps. `survey` returns the encoded list of the files in `held` and `incoming`.
  Bytes survey(const Progress&);
  Result<Plan> arrange(const std::vector<CopiedFile>&);
  Result<void> receive(ByteView);
  Result<void> finish(const Progress&);  // Makes `incoming` durable.

 private:
  std::string top_of(const std::string& path) const {
    return path.substr(0, path.find('/', prefix_.size()));
  }

  struct Gap {
    std::string path;
    std::uint64_t bytes = 0;
  };
  struct Digest {
    std::string version;
    std::string value;
  };

  Result<void> match(const std::vector<TreeEntry>&, const std::vector<HeldFile>&, CopyHead&,
                     const Progress&);
  Result<std::string> digest(const std::string& directory, const TreeEntry&, std::uint64_t size,
                             const Progress&);
  void forget_digests(const std::string& directory, const std::vector<TreeEntry>& present);

  FileTree& tree_;
  const std::string root_;
  const std::string prefix_;
  const std::optional<std::uint64_t> free_min_;
  std::map<std::string, std::map<std::string, Digest>> digests_;  // By directory and name.
  std::vector<HeldFile> held_;
  std::vector<std::string> held_in_;  // The directory of each, or empty once it is used.
  std::deque<Gap> gaps_;
  std::vector<CopiedFile> expected_;
};

}  // namespace cluster::replog
