package health

import "github.com/edgeraft/edgeraft/internal/sys/format"

// The findings in this file are about files with earlier data of a device.

func migrationPending(f *Facts) []found {
	return f.when(f.Device.OldLog != "", f.self()+" has data of an earlier release, and waits for their migration.",
		"They are safe in "+f.Device.OldLog+". Copy that file from a quorum of the devices to one of them, and migrate there.",
		"edgeraft migrate --help")
}

func oldDataKept(f *Facts) []found {
	if len(f.Device.OldBackups) == 0 {
		return nil
	}
	file := f.Device.OldBackups[0]
	return f.one(f.self()+" has data of an earlier release that are not in this cluster.",
		"They were saved as the backup "+file+". A restore replaces the present keys. Move the file elsewhere to end this warning.",
		format.Command("sudo edgeraft restore --check %s", file))
}

func storageSetAside(f *Facts) []found {
	return f.when(f.Device.Damaged != "" && !f.Device.Healed && f.Device.Was == "", "The storage of "+f.self()+" was damaged, and its data may not have come back.",
		"Keep "+f.Device.Damaged+" until you have checked them. If keys are missing, restore a backup.", "edgeraft list")
}
