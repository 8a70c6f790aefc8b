#include "agentlib/files/tree_remover.hpp"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

namespace {

// Disks free the space of several files in the time of one.
constexpr std::size_t threads_max = 4;
// If more wait, tasks end faster than their files can be deleted, and the caller has to wait.
constexpr std::size_t waiting_max = 1000;

}  // namespace

TreeRemover::TreeRemover(std::string place)
    : place_(std::move(place)), name_begin_(std::to_string(::getpid()) + "-") {
  std::error_code error;
  std::filesystem::create_directory(place_, error);
  for (std::filesystem::directory_iterator at(place_, error), last; !error && at != last;
       at.increment(error)) {
    add(at->path().string());
  }
}

TreeRemover::~TreeRemover() {
  for (std::jthread& thread : threads_) thread.request_stop();
}

void TreeRemover::remove(const std::string& path) {
  std::string aside = place_ + "/" + name_begin_ + std::to_string(++last_);
  // Usually there is nothing to remove. Otherwise the place may be missing, or on another disk.
  if (::rename(path.c_str(), aside.c_str()) != 0) return static_cast<void>(remove_tree(path));
  add(std::move(aside));
}

void TreeRemover::add(std::string aside) {
  std::size_t waiting = 0;
  {
    std::lock_guard lock(mutex_);
    waiting = waiting_.size();
    if (waiting < waiting_max) waiting_.push_back(aside);
  }
  if (waiting == waiting_max) return static_cast<void>(remove_tree(aside));
  changed_.notify_one();
  if (threads_.size() > waiting || threads_.size() == threads_max) return;
  threads_.push_back(start_worker([this](const std::stop_token& stop) { work(stop); }));
}

void TreeRemover::finish() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return waiting_.empty() && busy_ == 0; });
}

void TreeRemover::work(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !waiting_.empty(); }) &&
         !stop.stop_requested()) {
    const std::string aside = std::move(waiting_.front());
    waiting_.pop_front();
    ++busy_;
    lock.unlock();
    remove_tree(aside);
    lock.lock();
    --busy_;
    if (waiting_.empty() && busy_ == 0) changed_.notify_all();
  }
}

}  // namespace cluster::agentlib
