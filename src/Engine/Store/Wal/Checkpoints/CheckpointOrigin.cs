namespace GrainDb.Engine.Wal;

/// <summary>The state of the log when a checkpoint began.</summary>
/// <param name="Installs">
/// How many snapshots had been installed. If another one was installed since, the checkpoint describes a state that no
/// longer exists.
/// </param>
/// <param name="Mark">The log's byte count.</param>
internal readonly record struct CheckpointOrigin(int Installs, long Mark);
