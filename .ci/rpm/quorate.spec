# Packs the files that .ci/package has staged. That script defines ci_dir, staged_dir and package_version.

# The binary is already stripped, and the manual pages are already compressed.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
# Every version of rpm can read gzip.
%global _binary_payload w6.gzdio
# Keep the build machine's name and clock out of the package.
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: quorate
Version: %{package_version}
Release: 1
Summary: Terraform-style provisioner for etcd
License: MIT OR Apache-2.0
# Programs are required by path, because the names of their packages differ between distributions.
Requires: /usr/bin/ssh
Requires: ca-certificates
Requires(post): /usr/sbin/useradd
Recommends: /usr/sbin/ip

%description
Creates, upgrades, repairs and monitors etcd clusters over SSH, from a spec in HCL.

%install
install -D -m 644 -t "%{buildroot}/usr/lib/systemd/system" "%{ci_dir}"/systemd/*
cp -a "%{staged_dir}/." "%{buildroot}/usr"

%post
# Both scriptlets are the scripts of the .deb, with the argument that dpkg would pass.
set -- configure
%(cat "%{ci_dir}/deb/postinst")

%preun
# rpm passes the number of versions that remain. An upgrade must leave the services enabled.
[ "$1" = 0 ] || exit 0
set -- remove
%(cat "%{ci_dir}/deb/prerm")

%files
/usr/bin/quorate
/usr/lib/systemd/system/quorate-*
/usr/share/bash-completion/completions/quorate
/usr/share/fish/vendor_completions.d/quorate.fish
/usr/share/zsh/site-functions/_quorate
%doc /usr/share/doc/quorate
%doc /usr/share/man/man1/quorate*
