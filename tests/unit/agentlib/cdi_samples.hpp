// CDI specifications with made-up values.
#pragma once

namespace cdi_samples {

// It has the layout that `nvidia-ctk cdi generate` writes. The names do not follow the files.
inline constexpr const char* nvidia = R"(---
cdiVersion: 0.7.0
kind: nvidia.com/gpu
devices:
    - name: all
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia0
            - path: /dev/nvidia1
            - path: /dev/dri/card2
    - name: "0"
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia1
              major: 195
              minor: 1
              fileMode: 438
              permissions: rwm
            - path: /dev/dri/card2
              gid: 44
        additionalGids:
            - 44
    - name: "1"
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia0
    - name: GPU-5d3f
      containerEdits:
        deviceNodes:
            - path: /dev/nvidia0
containerEdits:
    env:
        - NVIDIA_VISIBLE_DEVICES=void
    deviceNodes:
        - path: /dev/nvidiactl
    hooks:
        - hookName: createContainer
          path: /usr/bin/nvidia-cdi-hook
          args: [nvidia-cdi-hook, update-ldcache, --folder, /usr/lib64]
          env: [NVIDIA_CTK_DEBUG=false]
    mounts:
        - hostPath: /usr/lib64/libcuda.so.1.2
          containerPath: /usr/lib64/libcuda.so.1.2
          options: [ro, nosuid, nodev, rbind, rprivate]
)";

inline constexpr const char* json =
    "{\n\t"
    R"("cdiVersion":"0.6.0","kind":"example.com\/gpu","containerEdits":null,"devices":[
{"name":"0","containerEdits":{"deviceNodes":[{"path":"/dev/a"},{"path":"/dev/control"}]}},
{"name":"1","containerEdits":{"deviceNodes":[{"path":"/dev/b"},{"path":"/dev/control"}]}}]})";

}  // namespace cdi_samples
