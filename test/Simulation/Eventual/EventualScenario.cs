namespace GrainDb.Simulation.Eventual;

/// <summary>Scenarios of events that chance alone finds too rarely; each is the way in which one error shows.</summary>
internal enum EventualScenario
{
    /// <summary>None: chance.</summary>
    None,

    /// <summary>
    /// What two of three hold is held by one when another has lost its disk, and that one cannot be reached: the one
    /// that began again must not speak for it.
    /// </summary>
    LostWitness,

    /// <summary>A coordinator that reached nobody but those who keep hints loses its disk.</summary>
    LostCoordinator,

    /// <summary>
    /// A partition moves; before the move ends only replicas that leave, or are not reached afterwards, can be written
    /// to.
    /// </summary>
    CutOffMove,

    /// <summary>Messages are late, and everybody wants the same keys.</summary>
    Crowd,

    /// <summary>States are late, and keys are deleted and forgotten all the while.</summary>
    Forgetting,

    /// <summary>All replicas stop at once, again and again.</summary>
    PowerLoss,

    /// <summary>The replicas do not reach each other, and all requests have level one.</summary>
    Apart,

    /// <summary>
    /// A node is cut off, and takes a write that gets no hint. It counts as lost, and its replica moves. Then it is up
    /// again, but still cut off while a key is deleted.
    /// </summary>
    LeavingWriter,

    /// <summary>
    /// A node runs with an empty directory for a while. Its own comes back with the only copy of a write, or with a key
    /// whose deletion the others have forgotten.
    /// </summary>
    ReturningDirectory,

    /// <summary>
    /// Chance, with three replicas in each of two or three regions that are cut off from each other again and again.
    /// Only on request.
    /// </summary>
    Regions,

    /// <summary>
    /// The same, and one or two regions are taken out of the keyspace just after writes that a majority of the
    /// remaining replicas has missed. Only on request.
    /// </summary>
    RemovedRegions,

    /// <summary>
    /// A replica misses writes for which nobody keeps hints, and another one is cut off when it returns. No comparison
    /// begins by the clock. Only on request.
    /// </summary>
    LostHints,
}
