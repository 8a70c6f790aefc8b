cluster_test(costs SOURCES *.cpp LINK cluster::sim TIMEOUT 300)
# Each step through a std::map or std::set calls one of these two functions of libstdc++, which the test counts.
target_link_options(costs PRIVATE LINKER:--wrap=_ZSt18_Rb_tree_incrementPSt18_Rb_tree_node_base
                    LINKER:--wrap=_ZSt18_Rb_tree_incrementPKSt18_Rb_tree_node_base)
