package health

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/filestatus"
)

// online has the findings of a device whose agent answers. Causes come before their effects.
var online = []entry{
	// This device is not an active member.
	{"starting", api.LevelWait, ofDevice, starting},
	{"no_key", api.LevelNew, ofDevice, noKey},
	{"recovered_without", api.LevelLook, ofDevice, recoveredWithout},
	{"wrong_name", api.LevelLook, ofDevice, wrongName},
	{"wrong_key", api.LevelLook, ofDevice, wrongKey},
	{"founding", api.LevelNew, ofDevice, founding},
	{"not_admitted", api.LevelLook, ofDevice, notAdmitted},
	{"migration_pending", api.LevelLook, ofDevice, migrationPending},
	{"no_cluster", api.LevelLook, ofDevice, noCluster},
	{"looking_for_cluster", api.LevelWait, ofDevice, lookingForCluster},
	{"removed", api.LevelLook, ofDevice, removed},

	// The cluster does not work, or a part of it is missing.
	{"disk_stuck", api.LevelLook, ofDevice, diskStuck},
	{"majority_full", api.LevelDown, ofCluster, majorityFull},
	{"no_quorum", api.LevelDown, ofCluster, noQuorum},
	{"no_leader", api.LevelDown, ofCluster, noLeader},
	{"mqtt_connecting", api.LevelWait, ofDevice, mqttConnecting},
	{"awaiting_quorum", api.LevelWait, ofCluster, awaitingQuorum},
	{"election", api.LevelWait, ofCluster, election},
	{"second_cluster", api.LevelLook, ofDevice, secondCluster},
	{"former_cluster", api.LevelLook, ofDevice, formerCluster},
	{"packets_too_large", api.LevelLook, ofDevice, packetsTooLarge},
	{"member_gone", api.LevelLook, ofCluster, memberGone},
	{"member_missing", api.LevelLook, ofCluster, memberMissing},
	{"files_behind", api.LevelLook, ofCluster, aboutFiles(filestatus.Behind, filesBehind)},
	{"files_conflict", api.LevelLook, ofCluster, aboutFiles(filestatus.Conflict, filesConflict)},
	{"files_restored", api.LevelLook, ofCluster, aboutFiles(filestatus.Restored, filesRestored)},
	{"files_displaced", api.LevelLook, ofCluster, aboutFiles(filestatus.Displaced, filesDisplaced)},
	{"lock_free", api.LevelLook, ofCluster, lockFree},
	{"member_outdated", api.LevelLook, ofCluster, memberOutdated},
	{"data_outdated", api.LevelLook, ofCluster, perService(dataOutdated)},
	{"data_choice", api.LevelLook, ofCluster, warnings(api.WarningDataChoice)},
	{"data_stuck", api.LevelLook, ofCluster, warnings(api.WarningDataStuck)},
	{"data_wear", api.LevelLook, ofCluster, warnings(api.WarningDataWear)},
	{"service_failing", api.LevelLook, ofCluster, perService(serviceFailing)},
	{"service_down", api.LevelLook, ofCluster, perService(serviceDown)},
	{"service_warning", api.LevelLook, ofCluster, warnings("")},
	{"no_standby", api.LevelLook, ofCluster, perService(noStandby)},
	{"job_failed", api.LevelLook, ofCluster, jobFailed},
	{"state_full", api.LevelLook, ofCluster, stateFull},

	// One device needs attention.
	{"storage_volatile", api.LevelLook, ofDevice, storageVolatile},
	{"disk_full", api.LevelLook, ofDevice, diskFull},
	{"log_full", api.LevelLook, ofDevice, logFull},
	{"snapshot_too_large", api.LevelLook, ofDevice, snapshotTooLarge},
	{"mqtt_refused", api.LevelLook, ofDevice, mqttRefused},
	{"mqtt_disconnected", api.LevelLook, ofDevice, mqttDisconnected},
	{"alarm_failed", api.LevelLook, ofDevice, alarmFailed},
	{"home_assistant_failed", api.LevelLook, ofDevice, homeAssistantFailed},
	{"old_data_kept", api.LevelLook, ofDevice, oldDataKept},
	{"card_worn", api.LevelLook, ofDevice, cardWorn},
	{"disk_low", api.LevelLook, ofDevice, diskLow},
	{"clock_wrong", api.LevelLook, ofDevice, clockWrong},

	// These findings end without help, or are only information.
	{"member_silent", api.LevelWait, ofCluster, memberSilent},
	{"service_starting", api.LevelWait, ofCluster, perService(serviceStarting)},
	{"awaiting_standby", api.LevelWait, ofCluster, perService(awaitingStandby)},
	{"data_behind", api.LevelWait, ofCluster, perService(dataBehind)},
	{"service_stopped", api.LevelFine, ofCluster, perService(serviceStopped)},
	{"service_pinned", api.LevelFine, ofCluster, perService(servicePinned)},
	{"member_drained", api.LevelFine, ofCluster, memberDrained},
	{"standby_not_ready", api.LevelFine, ofCluster, perService(standbyNotReady)},
	{"service_versions", api.LevelFine, ofCluster, perService(serviceVersions)},
	{"data_kept", api.LevelFine, ofCluster, warnings(api.WarningDataKept)},
	{"two_devices", api.LevelFine, ofCluster, twoDevices},
	{"lock_alone", api.LevelFine, ofCluster, lockAlone},
	{"files_left_out", api.LevelFine, ofCluster, aboutFiles(filestatus.LeftOut, filesLeftOut)},
	{"wants_to_join", api.LevelFine, ofDevice, wantsToJoin},
	{"new_identity", api.LevelFine, ofDevice, newIdentity},
	{"trust_damaged", api.LevelFine, ofDevice, trustDamaged},
	{"storage_kept", api.LevelFine, ofDevice, storageKept},
	{"storage_set_aside", api.LevelFine, ofDevice, storageSetAside},
	{"copied_device", api.LevelFine, ofDevice, copiedDevice},
	{"other_name", api.LevelFine, ofDevice, otherName},
	{"stranger", api.LevelFine, ofDevice, stranger},
}
