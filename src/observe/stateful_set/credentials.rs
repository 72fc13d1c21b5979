//! Finds the certificates and the password with which to connect to a pod's etcd. They stay in memory.

use super::container::ContainerView;
use super::inaccessible;
use crate::etcd::{Login, TlsAccess};
use crate::facts::inventory::Unobserved;
use crate::facts::pod::MemberPod;
use crate::spec::model::{ClientAccess, Pem};
use crate::units::Problem;

/// Prefers what the spec declares, then what `etcdctl` uses in the pod, and then the member's own files.
pub(super) async fn tls(
    view: &mut ContainerView<'_>,
    pod: &MemberPod,
    declared: &ClientAccess,
    server_name: String,
) -> Result<TlsAccess, Unobserved> {
    let option = |name: &str| pod.option(name).map(str::to_owned);
    let shown_pem = mounted(view, option("cert-file")).await?;
    let ca = view.variable("ETCDCTL_CACERT").or(option("trusted-ca-file"));
    let cert = view.variable("ETCDCTL_CERT").or(option("cert-file"));
    let key = view.variable("ETCDCTL_KEY").or(option("key-file"));
    let access = TlsAccess {
        ca_pem: pem(view, declared.ca.as_ref(), ca).await?,
        cert_pem: pem(view, declared.cert.as_ref(), cert).await?,
        key_pem: pem(view, declared.key.as_ref(), key).await?,
        shown_pem,
        server_name,
        ..TlsAccess::default()
    };
    if access.ca_pem.is_none() && access.shown_pem.is_none() {
        return Err(inaccessible(
            Problem::observed(format!("{} serves TLS, but its certificate is in no Secret that it mounts", pod.name))
                .fix("give its CA or its own certificate in the `client` block, as ca = file(\"ca.crt\")"),
        ));
    }
    Ok(access)
}

async fn pem(
    view: &mut ContainerView<'_>,
    declared: Option<&Pem>,
    own_path: Option<String>,
) -> Result<Option<String>, Unobserved> {
    let path = match declared {
        Some(Pem::Inline(text)) => return Ok(Some(text.clone())),
        Some(Pem::OnHost(path)) => path,
        _ => return mounted(view, own_path).await,
    };
    view.file(path).await?.map(Some).ok_or_else(|| {
        inaccessible(
            Problem::observed(format!("the container has no Secret or ConfigMap mounted at {path}"))
                .fix("in the `client` block, name paths in the container, or give local files with file()"),
        )
    })
}

async fn mounted(view: &mut ContainerView<'_>, path: Option<String>) -> Result<Option<String>, Unobserved> {
    let Some(path) = path else { return Ok(None) };
    Ok(view.file(&path).await?)
}

/// Returns the root user of Bitnami's chart, or the user of `etcdctl` in the pod.
pub(super) async fn login(view: &mut ContainerView<'_>) -> Result<Option<Login>, Unobserved> {
    let login = |user: &str, password: &str| Login {
        user: user.to_owned(),
        password: password.trim_end_matches('\n').to_owned(),
        new_password: None,
    };
    let file = view.variable("ETCD_ROOT_PASSWORD_FILE");
    if let Some(password) = mounted(view, file).await?.or(view.variable("ETCD_ROOT_PASSWORD")) {
        return Ok(Some(login("root", &password)));
    }
    let Some(user) = view.variable("ETCDCTL_USER") else { return Ok(None) };
    Ok(match view.variable("ETCDCTL_PASSWORD") {
        Some(password) => Some(login(&user, &password)),
        None => user.split_once(':').map(|(user, password)| login(user, password)),
    })
}
