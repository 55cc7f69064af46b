using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Control;

/// <summary>What the node that sends a request decides about it.</summary>
internal static class RequestRules
{
    /// <summary>
    /// Only what certainly did not happen is tried again, if a newer catalog or a new leader may help.
    /// </summary>
    public static bool IsWorthAnother(Failure failure, bool waitsForLeader) =>
        failure.Outcome == Outcome.NotApplied
        && (
            failure.Code == ErrorCode.RangeMoved
                ? !ControlFaults.RefuseAtOnce
                : waitsForLeader && failure.Code == ErrorCode.Unavailable
        );

    /// <summary>The condition on the <see cref="CatalogRow"/> for a change that was decided from a view.</summary>
    public static WriteCondition IfUnchanged(CatalogSnapshot based) =>
        ControlFaults.UnconditionalCatalog ? WriteCondition.None : new(ConditionKind.VersionEquals, based.Version);
}
