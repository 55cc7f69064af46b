using System.Linq.Expressions;

namespace GrainDb.Client.Core.Queries;

/// <summary>Where an expression stands in a query.</summary>
internal enum Use
{
    Condition,
    Order,
    Group,
    Sum,
    IndexField,
}

/// <summary>What a refusal tells its reader to write instead. That depends on where the expression stands.</summary>
internal static class Advice
{
    /// <summary>The way around any refusal.</summary>
    public static string Instead(Use use) =>
        "store the result as a member and "
        + use switch
        {
            Use.Condition => "query that, or filter the matches in C#",
            Use.Order => "order by that, or sort the matches in C#",
            Use.Group => "group by that, or group the matches in C#",
            Use.Sum => "sum that, or add the matches in C#",
            _ => "index that",
        };

    public static string WithoutJson(Use use) =>
        use switch
        {
            Use.Condition => "list them, and filter in C#",
            Use.Order => "list them, and sort in C#",
            Use.Group => "list them, and group in C#",
            Use.Sum => "list them, and add in C#",
            _ => "store them as JSON, or do without an index",
        };

    /// <summary>For a member that is computed from a stored one of this type.</summary>
    public static string ForPartOf(Type owner, Use use)
    {
        var isTime = owner == typeof(DateTime) || owner == typeof(DateTimeOffset) || owner == typeof(DateOnly);
        return use switch
        {
            Use.Condition when isTime => "compare the whole time with two bounds",
            Use.Order when isTime => "order by the whole time",
            Use.Group when isTime => "store the day or the period as a member, such as a DateOnly, and group by that",
            Use.IndexField when isTime => "index the whole time, which serves bounds and Date too",
            Use.Condition when owner.Name == "GrainId" => "compare the whole id",
            Use.IndexField when owner.Name == "GrainId" => "index the whole id",
            Use.Condition when owner == typeof(string) => $"use string.IsNullOrEmpty, or {Instead(use)}",
            _ => Instead(use),
        };
    }

    public static string ForCaselessKey(Use use) =>
        use == Use.Condition ? "use Any with Equals and OrdinalIgnoreCase" : Instead(use);

    /// <summary>For a type whose stored values have another order than those in C#.</summary>
    public static string ForDisorder(Type type, Use use) =>
        (use == Use.Condition ? "use == or Contains, or " : "")
        + $"store it as a number in a further member{(type == typeof(TimeSpan) ? ", such as its TotalSeconds," : "")} "
        + (use == Use.Condition ? "and compare that" : "and order by that");

    /// <summary>The refusal of an expression that has no translation at all.</summary>
    public static NotSupportedException Unknown(Expression part, Use use) =>
        Expressions.Refuse(
            part,
            use == Use.Condition ? ForCondition(part) : $"{ForField(part, use)}, or {Instead(use)}"
        );

    private static string ForCondition(Expression part) =>
        part switch
        {
            { NodeType: ExpressionType.Coalesce or ExpressionType.Conditional } => "write its cases with ==, && and ||",
            { NodeType: ExpressionType.Convert } => "the conversion can change the value; convert the other side",
            MethodCallExpression { Method.Name: "Count" or "First" or "FirstOrDefault" or "Single" or "Last" } =>
                $"use Any, All or an indexer, or {Instead(Use.Condition)}",
            _ => "it compares members with values, and has Equals, StartsWith, Contains, Any, All and Count; "
                + Instead(Use.Condition),
        };

    private static string ForField(Expression part, Use use) =>
        "the database reads one member and computes nothing; "
        + (part, use) switch
        {
            ({ NodeType: ExpressionType.Coalesce or ExpressionType.Conditional }, _) =>
                "to replace null, end with one ?? and a constant",
            ({ NodeType: ExpressionType.Convert }, _) => "leave the conversion out",
            ({ NodeType: ExpressionType.New }, Use.Order) => "give each further member its own ThenBy",
            ({ NodeType: ExpressionType.New }, Use.Group) => "group by one member, and fix the others with Where",
            ({ NodeType: ExpressionType.New }, Use.IndexField) => "give each member its own lambda",
            ({ NodeType: ExpressionType.Negate or ExpressionType.Not }, Use.Order) => "use the other direction",
            _ => "name a member as it is",
        };
}
