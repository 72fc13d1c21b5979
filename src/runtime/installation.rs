//! Installs a member's recorded files on an empty host, and removes them again. Their content travels only on standard input.
//!
//! The host keeps a list of what was written, so that any checkout can repeat an installation or remove a copy.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::RuntimeError;
use super::bare::Bare;
use super::member_runtime::{AdoptedService, CREATE_DEADLINE, adopted_service};
use super::response::{run_script, run_script_with_input};
use super::scripts::{self, Text};
use crate::erased::Order as _;
use crate::facts::inventory::{ContainerFacts, MemberFacts};
use crate::facts::log_end::AsideData;
use crate::facts::missing_parts::MissingPart;
use crate::facts::setup::{FileContent, FileRole, HostFile, MemberSetup};
use crate::host::Host;
use crate::observe::wal::read_aside;
use crate::plan::model::MissingParts;
use crate::site::{Site, check_path};
use crate::spec::model::{Cluster, Container, Runtime};
use crate::units::MemberName;

pub(crate) struct MemberInstallation<'a> {
    host: &'a Host,
    runtime: Runtime,
    /// The path of the list.
    list: String,
}

impl<'a> MemberInstallation<'a> {
    pub fn on(host: &'a Host, cluster: &Cluster, member: &MemberName) -> Self {
        let runtime = cluster.runtime_of(member);
        let list = format!("{}/.installed-{}-{member}", runtime.store(), cluster.name);
        Self { host, runtime, list }
    }

    /// Returns the files that an earlier attempt has written, and that have not been changed since.
    pub async fn earlier_files(&self) -> Result<Vec<String>, RuntimeError> {
        let response = run_script(self.host, scripts::LIST_INSTALLED, &[&self.list], CREATE_DEADLINE).await?;
        Ok(response.all("path").into_iter().map(str::to_owned).collect())
    }

    /// Removes those files, and the marker of that attempt's restore. The member must have no data.
    pub async fn undo_earlier_attempt(&self, site: &Site) -> Result<(), RuntimeError> {
        let wal = site.wal_dir.as_deref().unwrap_or_default();
        self.run(
            scripts::UNDO_INSTALLATION,
            &[&self.list, self.runtime.unit().unwrap_or_default(), &site.data_dir, wal],
        )
        .await
    }

    /// Removes all files of a copy that `run` has retired, and its data if nothing was written to that. Returns whether it was.
    pub async fn remove_copy(&self, site: &Site, run: &str) -> Result<bool, RuntimeError> {
        let is_unchanged = self.is_unchanged(site, run).await;
        let args: [&str; 7] = [
            &self.list,
            self.runtime.unit().unwrap_or_default(),
            &site.data_dir,
            site.wal_dir.as_deref().unwrap_or_default(),
            &site.binary,
            run,
            if is_unchanged { "unchanged" } else { "changed" },
        ];
        self.run(scripts::REMOVE_COPY, &args).await.map(|()| !is_unchanged)
    }

    /// Returns whether the data that `run` has moved aside is known to have no write since its restore.
    async fn is_unchanged(&self, site: &Site, run: &str) -> bool {
        let suffix = format!(".quorate-replaced-{run}");
        let dir = site.wal_dir.as_ref().unwrap_or(&site.data_dir);
        let mut places = vec![format!("{dir}{suffix}"), format!("{dir}/member{suffix}")];
        // The directory of a process is moved aside as a whole.
        places.extend(site.service.home().and_then(|home| Some(format!("{home}{suffix}{}", dir.strip_prefix(home)?))));
        for place in places {
            if let AsideData::Log(last_write) = read_aside(self.host, &place).await {
                return last_write.precedes_log;
            }
        }
        false
    }

    /// Forgets the list, once the files belong to a cluster that serves.
    pub async fn finish(&self) -> Result<(), RuntimeError> {
        self.run(scripts::FINISH_INSTALLATION, &[&self.list]).await
    }

    /// Removes the stopped container that an installation has created, which has the options of that time.
    pub async fn remove_container(&self, facts: &MemberFacts) -> Result<(), RuntimeError> {
        let (AdoptedService::Container(declared), Some(container)) = (adopted_service(&self.runtime), &facts.container)
        else {
            return Ok(());
        };
        if declared.unit.is_some() {
            return Ok(());
        }
        let args = container_args(declared, container, &facts.binary.path, &facts.data_dir.path);
        self.run(scripts::REMOVE_CONTAINER, &args).await
    }

    /// Installs the member without starting it. One that quorate creates gets only its files here.
    pub async fn install(&self, setup: &MemberSetup, run: &str) -> Result<(), RuntimeError> {
        match (adopted_service(&self.runtime), &setup.container) {
            (AdoptedService::Unit(unit), _) => {
                let release = format!("{}/{}", self.runtime.store(), setup.version);
                let binary = check_path("binary", &setup.binary)?;
                self.run(scripts::INSTALL_PROGRAMS, &[&release, &binary, &self.list]).await?;
                self.write_files(setup, run).await?;
                self.run(scripts::LOAD_UNIT, &[unit]).await
            }
            (AdoptedService::Container(declared), Some(container)) => {
                self.write_files(setup, run).await?;
                if let Some(bare) = Bare::at(self.host, &setup.binary) {
                    return bare
                        .create_from(setup.file(&setup.binary).and_then(HostFile::text).unwrap_or_default())
                        .await;
                }
                let args = container_args(declared, container, &setup.binary, &setup.data_dir);
                self.run(scripts::CREATE_CONTAINER, &args).await
            }
            (AdoptedService::Container(_), None) | (AdoptedService::OnlyFiles, _) => self.write_files(setup, run).await,
        }
    }

    /// Gives a member the parts that it lacks. It replaces nothing, and keeps no list, because the files are the member's own.
    pub async fn add_missing(
        &self,
        missing: &MissingParts,
        mut files: Vec<HostFile>,
        run: &str,
    ) -> Result<(), RuntimeError> {
        let unit = self.runtime.unit().unwrap_or_default();
        let account = missing.parts.iter().find_map(|part| match part {
            MissingPart::Account { name } => Some(name.as_str()),
            _ => None,
        });
        let mut args = vec![unit, account.unwrap_or_default(), &missing.data_dir];
        args.extend(missing.owned.iter().map(String::as_str));
        self.run(scripts::PREPARE_MEMBER, &args).await?;
        files.extend(missing.texts.iter().map(|file| HostFile {
            role: if file.path.ends_with(unit) { FileRole::Definition } else { FileRole::Config },
            path: file.path.clone(),
            owner: "root".to_owned(),
            group: "root".to_owned(),
            mode: "644".to_owned(),
            content: FileContent::Text(format!("{}\n", file.text.trim_end())),
        }));
        self.write(&files, [run, &missing.data_dir, "", ""]).await?;
        for part in &missing.parts {
            match (part, &missing.release_dir) {
                (MissingPart::Binary { path }, Some(release)) => {
                    self.run(scripts::INSTALL_PROGRAMS, &[release, &check_path("binary", path)?, ""]).await?;
                }
                (MissingPart::Unit { name }, _) => self.run(scripts::LOAD_UNIT, &[name]).await?,
                _ => {}
            }
        }
        Ok(())
    }

    async fn write_files(&self, setup: &MemberSetup, run: &str) -> Result<(), RuntimeError> {
        self.write(&setup.files, [run, &setup.data_dir, setup.account.as_deref().unwrap_or_default(), &self.list]).await
    }

    /// `args` are those of `write-files.sh`.
    async fn write(&self, files: &[HostFile], args: [&str; 4]) -> Result<(), RuntimeError> {
        let mut files: Vec<&HostFile> = files.iter().filter(|file| file.role != FileRole::Inspection).collect();
        if files.is_empty() {
            return Ok(());
        }
        files.order_by_key(|file| (file.role, &file.path));
        let mut input = String::new();
        for HostFile { role, path, owner, group, mode, content } in files {
            let encoded = match content {
                FileContent::Text(text) | FileContent::Partial(text) => STANDARD.encode(text),
                FileContent::Base64(encoded) => encoded.clone(),
                FileContent::Sealed | FileContent::Omitted => continue,
            };
            let path = check_path("recorded file", path)?;
            if [mode, owner, group, &encoded].iter().any(|field| field.contains(['|', '\n'])) {
                return Err(RuntimeError::Value { what: "recorded file", value: path, rule: "has an invalid record" });
            }
            input.push_str(&format!("{}|{mode}|{owner}|{group}|{encoded}|{path}\n", role.word()));
        }
        input.push_str("end\n");
        run_script_with_input(self.host, scripts::WRITE_FILES, &args, input.as_bytes(), CREATE_DEADLINE).await.map(drop)
    }

    async fn run(&self, script: Text, args: &[&str]) -> Result<(), RuntimeError> {
        run_script(self.host, script, args, CREATE_DEADLINE).await.map(drop)
    }
}

fn container_args<'a>(
    declared: &'a Container,
    container: &'a ContainerFacts,
    definition: &'a str,
    data_dir: &'a str,
) -> [&'a str; 7] {
    let names = [&declared.unit, &declared.compose_file, &container.name, &container.project];
    let [unit, compose_file, name, project] = names.map(|name| name.as_deref().unwrap_or_default());
    [container.engine.word(), unit, compose_file, name, definition, data_dir, project]
}
