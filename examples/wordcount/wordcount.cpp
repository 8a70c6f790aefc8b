// Copies of this program form a secure cluster, and count the words below each folder that you type
// at one of them. Any copy may be killed at any time. Give all the same CLUSTER_SECRET:
//   wordcount 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
#include <cluster/functions.hpp>
#include <cluster/node.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <unordered_map>

using Counts = std::unordered_map<std::string, long>;
using Ranking = std::vector<std::pair<long, std::string>>;

static Counts count_files(const std::vector<std::string>& paths) {
  Counts counts;
  for (const std::string& path : paths) {
    std::filebuf file;
    if (file.open(path, std::ios::in) == nullptr) throw std::runtime_error("cannot read " + path);
    std::string word;  // It consists of ASCII letters, digits and underscores.
    for (int letter = 0; letter != EOF;) {
      letter = file.sbumpc();
      const bool is_of_word = std::isalnum(letter) != 0 || letter == '_';
      if (is_of_word) word += static_cast<char>(letter);
      if (!is_of_word && !word.empty()) ++counts[std::exchange(word, "")];
    }
  }
  std::cerr << "counted a share\n";
  return counts;
}

static Ranking rank_words(cluster::Call& call, const std::string& folder) {
  std::vector<std::vector<std::string>> shares(60);
  for (std::size_t i = 0; const auto& file : std::filesystem::recursive_directory_iterator(folder))
    if (file.is_regular_file() && !file.is_symlink()) shares[i++ % 60].push_back(file.path());
  Counts all;
  for (const auto& share : call.map(count_files, shares))
    for (const auto& [word, count] : share.get().value()) all[word] += count;
  Ranking ranking;
  for (const auto& [word, count] : all) ranking.emplace_back(count, word);
  std::ranges::sort(ranking, std::greater());
  return {std::from_range, ranking | std::views::take(1000)};
}

int main(int argc, char** argv) try {
  if (argc != 3) throw std::runtime_error("usage: wordcount OWN_ADDRESS ALL_ADDRESSES");
  auto runtime = cluster::Runtime::threads();
  cluster::NodeOptions options{.directory = std::string("wordcount.") + argv[1],
                               .listen = cluster::parse_endpoint(argv[1]).value()};

  options.enrollment = {.secret = cluster::secret_from_environment(), .peers = argv[2]};
  auto node = cluster::Node::open_with(runtime, options, {cluster::NodeFeature::ca()}).value();
  auto functions = cluster::Functions::open(node.open_work().value(), {.slots = 1}).value();
  functions.define("count_files", count_files).value();
  functions.define("rank_words", rank_words).value();
  const auto status = node.wait_until_serving(std::chrono::hours(1)).get().value();
  std::cerr << (status.leadership.is_self ? "leads" : "follows") << "; type a folder\n";
  for (std::string folder; std::getline(std::cin, folder); std::cerr << "done\n") {
    // With a key the call outlives this copy, and has one result however often it is submitted.
    const auto ranking = functions.submit(rank_words, {.key = folder}, folder);
    for (const auto& [count, word] : ranking.get().value())
      std::cout << count << ' ' << word << std::endl;
  }

} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
