using GrainDb.Engine.Jobs;

namespace GrainDb.Grains.Node;

/// <summary>
/// The order in which the parts of a node start. They stop in the opposite order. Parts of the same stage start
/// together, so none may need another one. Orleans starts its own parts between these stages; there the host also takes
/// the node's name in the membership table.
/// </summary>
internal static class NodeStage
{
    /// <summary>The data directory is locked and read. Everything else needs it.</summary>
    public const int Storage = ServiceLifecycleStage.RuntimeInitialize - 1;

    /// <summary>Replicas are ready for calls. Other nodes call as soon as they know this one.</summary>
    public const int Replicas = ServiceLifecycleStage.RuntimeInitialize;

    /// <summary>The clock is compared with those of other nodes. The node draws no timestamp before.</summary>
    public const int Clocks = ServiceLifecycleStage.BecomeActive;

    /// <summary>The node joins the database, and its background loops begin. They call grains.</summary>
    public const int Work = ServiceLifecycleStage.Active;

    /// <summary>
    /// Nothing starts here. When the node stops, this stage hands over its ranges, while the node still gets and
    /// answers calls.
    /// </summary>
    public const int Drain = ServiceLifecycleStage.Active + 1;

    /// <summary>
    /// Nothing starts here. When a user's silo stops, this stage is first and deactivates the user's grains, while the
    /// node still takes their writes.
    /// </summary>
    public const int UserGrains = Drain + 1;

    public static int Of(LoopStage stage) =>
        stage switch
        {
            LoopStage.Storage => Storage,
            LoopStage.Replicas => Replicas,
            LoopStage.Clocks => Clocks,
            _ => Work,
        };
}
