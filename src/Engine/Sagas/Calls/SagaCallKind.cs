namespace GrainDb.Engine.Sagas;

/// <summary>What carries out a call of a step. It decides how many calls <see cref="CallLimiter"/> lets run.</summary>
internal enum SagaCallKind
{
    /// <summary>A built-in service. Its calls on one row follow each other without conflicts, so all may run.</summary>
    BuiltIn,

    /// <summary>The application's code in a transaction of this database.</summary>
    Transactional,

    /// <summary>Anything outside the database.</summary>
    External,
}
