add_subdirectory(complete)
cluster_layer(operator_core COLD LINK cluster_controllers cluster_authority_documents cluster_explanation cluster_lists_core
              cluster_base_files NEEDS fmt)
