#include "adapters/import/kubernetes/kustomization_files.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_fields.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::kubernetes {
namespace {

namespace fs = std::filesystem;

constexpr std::array<std::string_view, 3> kustomization_names{"kustomization.yaml",
                                                              "kustomization.yml", "Kustomization"};
constexpr std::size_t further_files_max = 10'000;  // Symbolic links may lead in circles.

// It is the same for all spellings of the file's name.
fs::path location_of(const InputFile& file) {
  const fs::path name = file.name;
  return (file.directory.empty() ? name : file.directory / name.filename()).lexically_normal();
}

bool is_in_folder_of(const InputFile& file, const InputFile& other) {
  const fs::path path = location_of(file);
  const fs::path folder = location_of(other).parent_path();
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

class KustomizedFiles {
 public:
  KustomizedFiles(const ImportRequest& request, std::vector<Remark>& remarks)
      : request_(request), remarks_(remarks) {}

  std::vector<InputFile> select() {
    const std::vector<const InputFile*> roots = find_roots();
    if (roots.empty()) return request_.files;
    for (const InputFile& file : request_.files) known_.emplace(location_of(file), &file);
    for (const InputFile* root : roots) add_listed(*root);
    while (!open_.empty()) {
      follow(*open_.front());
      open_.pop_front();
    }
    // The order stays, because the first namespace in the files names the project.
    std::vector<InputFile> files;
    std::map<std::string, std::vector<std::string>> left_out;  // By kustomization.
    for (const InputFile& file : request_.files) {
      const auto root = std::ranges::find_if(
          roots, [&](const InputFile* one) { return is_in_folder_of(file, *one); });
      if (!file.is_found || root == roots.end() || listed_.contains(location_of(file))) {
        files.push_back(file);
      } else {
        left_out[(*root)->name].push_back(file.name);
      }
    }
    for (const auto& [root, names] : left_out) tell_left_out(root, names);
    files.insert(files.end(), further_.begin(), further_.end());
    return files;
  }

 private:
  // One that was found below another counts only if that lists it.
  std::vector<const InputFile*> find_roots() const {
    std::vector<const InputFile*> all;
    for (const InputFile& file : request_.files) {
      if (has_kustomization_name(file.name)) all.push_back(&file);
    }
    std::vector<const InputFile*> roots;
    for (const InputFile* file : all) {
      const auto is_above = [&](const InputFile* other) {
        return is_in_folder_of(*file, *other) && !is_in_folder_of(*other, *file);
      };
      if (!file->is_found || std::ranges::none_of(all, is_above)) roots.push_back(file);
    }
    return roots;
  }

  void add_listed(const InputFile& file) {
    if (listed_.insert(location_of(file)).second && has_kustomization_name(file.name))
      open_.push_back(&file);
  }

  // The conversion of the file reports what is wrong with its contents.
  void follow(const InputFile& kustomization) {
    const auto text = decode_text(kustomization.bytes);
    if (!text) return;
    const auto documents = read_yaml(*text);
    if (!documents) return;
    for (const Document& document : *documents) {
      Findings reported_later;
      ObjectReader in(document.value, "", reported_later);
      for (const char* field : {"resources", "bases"}) {
        in.each(field, [&](const Json& item, const std::string& at) {
          if (!item.is_string()) return;
          const std::string entry = item.get<std::string>();
          if (const InputFile* file = find_resource(kustomization, entry)) return add_listed(*file);
          remarks_.push_back(remark_of(
              {.document = &document, .file = kustomization.name},
              fatal_finding(at, "is " + entry +
                                    ", which is neither a readable file nor a folder with a "
                                    "kustomization.yaml; " +
                                    std::string(by_kustomize))));
        });
      }
    }
  }

  const InputFile* find_resource(const InputFile& from, const fs::path& entry) {
    const InputFile* file = find_file(from, entry);
    for (const std::string_view name : kustomization_names) {
      if (file == nullptr) file = find_file(from, entry / name);
    }
    return file;
  }

  const InputFile* find_file(const InputFile& from, const fs::path& path) {
    const fs::path location = (location_of(from).parent_path() / path).lexically_normal();
    if (const auto known = known_.find(location); known != known_.end()) return known->second;
    if (!request_.read_file || further_.size() == further_files_max) return nullptr;
    auto bytes = request_.read_file(from.name, path.string());
    if (!bytes) return nullptr;
    further_.push_back(
        {.name = (fs::path(from.name).parent_path() / path).lexically_normal().string(),
         .bytes = *std::move(bytes),
         .directory = from.directory.empty() ? "" : location.parent_path().string(),
         .is_found = true});
    return known_[location] = &further_.back();
  }

  void tell_left_out(const std::string& root, const std::vector<std::string>& names) {
    constexpr std::size_t shown_max = 5;
    std::string what = "does not list " + names.front();
    for (std::size_t i = 1; i < std::min(names.size(), shown_max); ++i) what += ", " + names[i];
    if (names.size() > shown_max)
      what += " and " + std::to_string(names.size() - shown_max) + " more";
    remarks_.push_back({.file = root,
                        .place = "resources",
                        .what = what + "; only listed files are converted",
                        .is_loss = false});
  }

  const ImportRequest& request_;
  std::vector<Remark>& remarks_;
  std::map<fs::path, const InputFile*> known_;
  std::set<fs::path> listed_;
  std::deque<const InputFile*> open_;  // Kustomizations whose lists have yet to be read.
  std::deque<InputFile> further_;
};

}  // namespace

bool has_kustomization_name(std::string_view path) {
  return std::ranges::count(kustomization_names, path.substr(path.rfind('/') + 1)) > 0;
}

std::vector<InputFile> select_kustomized_files(const ImportRequest& request,
                                               std::vector<Remark>& remarks) {
  if (request.format != Format::unknown && request.format != Format::kubernetes)
    return request.files;
  return KustomizedFiles(request, remarks).select();
}

}  // namespace cluster::importing::kubernetes
