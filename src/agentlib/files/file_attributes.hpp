// The extended attributes that copies of volumes and the layers of images keep.
#pragma once

#include <map>
#include <string>

namespace cluster::agentlib {

using FileAttributes = std::map<std::string, std::string>;

using AttributeFilter = bool (*)(const std::string& name);
FileAttributes read_attributes(int file, AttributeFilter);
FileAttributes read_attributes(const std::string& path, AttributeFilter);

// Attributes of users and ACLs are portable. Others give privileges, or belong to the machine.
bool is_portable_attribute(const std::string& name);
FileAttributes portable_attributes(int file);
FileAttributes portable_attributes(const std::string& path);

// Sets the attributes of users, except those that control overlayfs. It ignores failures, because
// not every file system has them. The file must be writable.
void set_layer_attributes(const std::string& path, const FileAttributes&);

}  // namespace cluster::agentlib
